"""A cloud API, a cache of its state, and a controller that starts missing servers."""

from service import Answer, Request, env, http, sleep

# The truth in the API, and a copy of it in the cache.
state = {"rev": 1, "want": 1, "have": 1}


def put_want(request: Request) -> Answer:
    state.update(want=request.body, rev=state["rev"] + 1)
    return 200, {"rev": state["rev"]}


def post_servers(request: Request) -> Answer:
    state.update(have=state["have"] + 1, rev=state["rev"] + 1)
    return 200, {"rev": state["rev"]}


def get_state(request: Request) -> Answer:
    return 200, dict(state)


def put_state(request: Request) -> Answer:
    state.update(request.body)
    return 200, None


def update_cache() -> None:
    http("cache", Request("PUT", "/state", dict(state)))


def reconcile(passes: str) -> None:
    last_write = 0
    for index in range(int(passes)):
        if index:
            sleep(float(env("interval")))
        read = Request("GET", f"/state?pass={index + 1}")
        view = http("cache", read)[1]
        if env("mode") == "twice" and view != http("cache", read)[1]:
            continue
        if env("mode") == "revision" and view["rev"] < last_write:
            continue
        if view["have"] < view["want"]:
            last_write = http("cloud", Request("POST", "/servers"))[1]["rev"]
