"""A gateway, the product API behind it, and the stock service behind that."""

from service import Answer, Request, env, http, note, sleep

calls = 0


def get_with_retries(at: str, path: str) -> Answer:
    for attempt in range(int(env("attempts"))):
        if attempt and env("backoff") == "on":
            sleep(2 ** (attempt - 1))
        status, body = http(at, Request("GET", f"{path}?retry" if attempt else path))
        if status < 500:
            break
    return status, body if status < 500 else None


def get_page(request: Request) -> Answer:
    return get_with_retries("api", "/product")


def get_product(request: Request) -> Answer:
    return get_with_retries("stock", "/count")


def get_count(request: Request) -> Answer:
    global calls
    calls += 1
    return (500, f"error #{calls}") if calls <= int(env("failures")) else (200, "3 left")


def report() -> None:
    note(f"calls received: {calls}")
