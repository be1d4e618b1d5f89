"""Makes tagged calls with asynchronous drivers, whose pools are too small for all requests."""

import asyncio
import importlib
import os
import sys
from typing import Any

import aiohttp
import asyncpg
import redis.asyncio
from aiohttp import web
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from tags import tag

URL, INSERT = os.environ["DATABASE_URL"], text("insert into t values (:v)")


def in_greenlet(session: Any) -> None:
    session.execute(INSERT, {"v": tag("greenlet")})


async def start() -> web.Application:
    pool, http = await asyncpg.create_pool(URL, min_size=2, max_size=2), aiohttp.ClientSession()
    url = URL.replace("postgres:", "postgresql+asyncpg:")
    engine = create_async_engine(url, pool_size=2, max_overflow=0)
    cache = redis.asyncio.from_url(os.environ["REDIS_URL"], socket_timeout=5)

    async def handle(request: object) -> web.Response:
        await pool.execute("insert into t values ($1)", tag("asyncpg"))
        await asyncio.gather(pool.execute("insert into t values ($1)", tag("gather")))
        async with AsyncSession(engine) as session, session.begin():
            await session.execute(INSERT, {"v": tag("sqlalchemy")})
            await session.run_sync(in_greenlet)
        await cache.set("k", tag("redis"))
        await (await http.post(os.environ["API_URL"], data=tag("aiohttp"))).read()
        return web.Response()

    app = web.Application()
    app.router.add_post("/x", handle)
    return app


loop = importlib.import_module(sys.argv[1]).new_event_loop()
web.run_app(start(), host="127.0.0.1", port=int(os.environ["PORT"]), loop=loop)
