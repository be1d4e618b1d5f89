"""A guest list that is edited in a form and saved as a whole."""

from service import Answer, Request, env, sql


def get_guests(request: Request) -> Answer:
    names, version = sql("SELECT names, version FROM guests").rows[0]
    return 200, f"{names} (version {version})" if env("mode") == "version" else names


def put_guests(request: Request) -> Answer:
    mode = env("mode")
    if mode == "version":
        saved = sql("UPDATE guests SET names = %s, version = version + 1 WHERE version = %s",
                    request.body, int(request.headers["If-Match"]))
        return (200, "saved") if saved.count else (412, "the list has changed, please reload")
    sql("BEGIN ISOLATION LEVEL SERIALIZABLE" if mode == "serializable" else "BEGIN")
    if mode == "lock":
        sql("SELECT names FROM guests FOR UPDATE")
    sql("UPDATE guests SET names = %s", request.body)
    sql("COMMIT")
    return 200, "saved"
