"""Workers that publish a price under an expiring lock, with the lock server and the storage."""

from service import Answer, Request, env, http, note, now

# The lock server.
grant = 0
expiry = 0.0
# The storage.
price = ""
highest_grant = 0


def publish(amount: str) -> None:
    status, lock = http("locks", Request("POST", "/lock"))
    if status != 200:
        return
    note(f"calculates the price: {amount}")
    if env("mode") == "check" and http("locks", Request("GET", f"/lock/{lock['grant']}"))[0] != 200:
        return
    headers = {"Grant": str(lock["grant"])} if env("mode") == "fence" else {}
    http("storage", Request("PUT", "/price", amount, headers))


def post_lock(request: Request) -> Answer:
    global grant, expiry
    if now() < expiry:
        return 409, "locked"
    grant, expiry = grant + 1, now() + int(env("lease"))
    return 200, {"grant": grant, "seconds": int(env("lease"))}


def get_lock(request: Request) -> Answer:
    is_held = request.path == f"/lock/{grant}" and now() < expiry
    return (200, "still yours") if is_held else (409, "expired")


def put_price(request: Request) -> Answer:
    global price, highest_grant
    writer = int(request.headers.get("Grant", highest_grant))
    if writer < highest_grant:
        return 409, f"already saw grant {highest_grant}"
    price, highest_grant = request.body, writer
    return 200, "saved"


def get_price(request: Request) -> Answer:
    return 200, price
