"""A blockchain node that follows the longest chain, a shop that asks it, and the shop's depot."""

from service import Answer, Request, env, http, note, now

FIRST_HEIGHT = 101
SAFE_CONFIRMATIONS = 6
SETTLING_SECONDS = 600

# The node: who gets Eve's coin in each recent block, or an empty string if it doesn't move.
chain: list[str] = []
mempool: list[str] = []
# The shop: when it found the payment in a block.
sightings: list[float] = []


def post_payments(request: Request) -> Answer:
    mempool.append(request.body.removeprefix("coin 7 to "))
    return 202, "pending"


def receive_block() -> None:
    chain.append(mempool.pop() if mempool else "")
    contents = ", with Eve's payment" if chain[-1] else ""
    note(f"gets block {FIRST_HEIGHT + len(chain) - 1}{contents}")


def receive_branch(*payees: str) -> None:
    """Considers another miner's blocks, in which `-` stands for one that doesn't move the coin."""
    if len(payees) > len(chain):
        chain[:] = [payee.strip("-") for payee in payees]
        note(f"switches to a longer chain, where coin 7 went to {chain[0]}")


def get_payments(request: Request) -> Answer:
    if "shop" in chain:
        return 200, f"confirmations: {len(chain) - chain.index('shop')}"
    return (200, "pending") if mempool else (404, None)


def confirmations(node: str) -> int | None:
    """How many blocks vouch for the payment, or None if the node doesn't have it."""
    status, body = http(node, Request("GET", "/payments/7"))
    if status == 404:
        return None
    return 0 if body == "pending" else int(body.split()[-1])


def is_settled(count: int) -> bool:
    match env("rule"):
        case "depth":
            return count >= SAFE_CONFIRMATIONS
        case "delay":
            return now() - sightings[0] >= SETTLING_SECONDS
        case "second-node":
            return bool(confirmations("node2"))
    return True


def check_order() -> None:
    count = confirmations("node")
    if count is None:
        note("marks the order as unpaid")
    elif count:
        sightings.append(now())
        if is_settled(count):
            http("depot", Request("POST", "/shipments", "bike for Eve"))


def post_shipments(request: Request) -> Answer:
    return 201, "shipped"
