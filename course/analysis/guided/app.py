"""Keeps one note for each user: PUT /notes/alice stores it, and GET returns it."""

import asyncio
import os

from redis.asyncio import Redis
from server import serve


async def main() -> None:
    db = Redis.from_url(os.environ["REDIS_URL"], decode_responses=True)

    async def handle(method: str, path: str, body: str) -> str:
        if method == "PUT":
            await db.set(path, body)
            return ""
        return str(await db.get(path) or "")

    await serve(handle)


asyncio.run(main())
