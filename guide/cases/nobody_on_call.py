"""An on-call schedule that lets you leave if somebody else stays."""

from service import Answer, Failure, Request, env, note, sql

COUNT = "SELECT count(*) FROM on_call"


def leave(name: str) -> Answer:
    mode = env("mode")
    sql(f"BEGIN ISOLATION LEVEL {'SERIALIZABLE' if mode == 'serializable' else 'REPEATABLE READ'}")
    if mode == "lock":
        sql("SELECT name FROM on_call WHERE name = %s FOR UPDATE", name)
    is_allowed = sql(COUNT).rows[0][0] > 1
    if is_allowed:
        sql("DELETE FROM on_call WHERE name = %s", name)
        is_allowed = mode != "recount" or sql(COUNT).rows[0][0] > 0
    sql("COMMIT" if is_allowed else "ROLLBACK")
    return (200, "good night") if is_allowed else (409, "you're the last one")


def post_leave(request: Request) -> Answer:
    while True:
        try:
            return leave(request.body)
        except Failure as failure:
            if failure.code != "40001":
                raise
            sql("ROLLBACK")


def page() -> None:
    names = [name for name, in sql("SELECT name FROM on_call ORDER BY name").rows]
    note(f"gets an alert at 3 a.m., checks the schedule and pages {', '.join(names) or 'nobody'}")
