"""A job that counts one minute's sales, and publishes the count again after a late one."""

from service import Answer, Failure, Request, env, note, sql

sales: set[int] = set()
published = 0


def post_sales(request: Request) -> Answer:
    if published and env("mode") == "drop":
        return 200, "too late"
    sales.add(request.body["id"])
    return 200, None


def publish() -> None:
    global published
    count = len(sales)
    if count == published:
        return
    note(f"has seen {count} sales in all for 9:00")
    value = {"replace": f"{count}", "difference": f"n + {count - published}"}
    statement = f"UPDATE chart SET n = {value.get(env('mode'), f'n + {count}')} WHERE at = '9:00'"
    try:
        sql(statement)
    except Failure:
        sql(statement)
    published = count
