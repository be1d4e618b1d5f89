"""Web servers that cache a slow bestseller list, and the sales service that computes it."""

from service import Answer, Request, env, http, note, redis, sleep, until

REPORT_SECONDS = 3
WORKERS = 2
busy_workers = 0
is_rebuilding = False


def get_bestsellers(request: Request) -> Answer:
    global busy_workers
    busy_workers += 1
    sleep(REPORT_SECONDS)
    busy_workers -= 1
    return 200, "Dune"


def post_checkout(request: Request) -> Answer:
    return (503, "all workers are busy") if busy_workers >= WORKERS else (201, "ordered")


def rebuild() -> str:
    _, books = http("sales", Request("GET", "/bestsellers"))
    redis("SET", "top", books, "EX", env("ttl"), at="cache")
    return str(books)


def rebuild_with_mutex() -> str:
    global is_rebuilding
    if is_rebuilding:
        until(lambda: not is_rebuilding)
        return cached_list()
    is_rebuilding = True
    note("locks its mutex")
    try:
        return rebuild()
    finally:
        is_rebuilding = False


def rebuild_with_lease() -> str:
    if redis("SET", "lock", 1, "NX", "EX", 10, at="cache"):
        return rebuild()
    sleep(REPORT_SECONDS)
    return cached_list()


def cached_list() -> str:
    return str(redis("GET", "top", at="cache") or globals()[env("mode")]())


def get_home(request: Request) -> Answer:
    return 200, cached_list()
