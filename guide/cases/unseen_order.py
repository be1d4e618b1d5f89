"""A shop with a pool of one connection, and the script that moves its database to the west."""

from service import Answer, Failure, Request, env, note, now, sql

READ_ONLY = "25006"
# The recorder gives each request a connection of its own, so the pool only remembers the server.
pool: list[str] = []
cached_address = ""
cache_expiry = 0.0


def connect() -> None:
    global cached_address, cache_expiry
    if now() >= cache_expiry:
        cached_address, cache_expiry = env("dns"), now() + int(env("ttl"))
    pool.append(cached_address)
    note(f"looks up the database: {cached_address}")


def post_orders(request: Request) -> Answer:
    for _ in range(2):
        if not pool:
            connect()
        elif env("mode") == "ping":
            sql("SELECT 1 AS ok", at=pool[0])
        try:
            sql("INSERT INTO orders VALUES (%s)", request.body, at=pool[0])
            return 200, "ordered"
        except Failure as failure:
            if failure.code != READ_ONLY:
                raise
            pool.clear()
    return 503, None


def prepare() -> None:
    if env("mode") == "fence":
        sql("ALTER SYSTEM SET default_transaction_read_only = on", at="east")
        sql("SELECT pg_reload_conf()", at="east")


def announce() -> None:
    note("points the DNS name at west")
