"""A vault contract, and Eve's wallet contract, which calls it back when it is paid."""

from service import Answer, Request, env, http, note

# The vault.
balances: dict[str, int] = {}
coins = 0
payouts = 0
# Eve's wallet.
has_called_back = False


def post_deposit(request: Request) -> Answer:
    global coins
    amount, owner = request.body.split(" for ")
    balances[owner] = balances.get(owner, 0) + int(amount)
    coins += int(amount)
    return 200, None


def get_balance(request: Request) -> Answer:
    return 200, balances[request.path.split("/")[-1]]


def clear_balance(owner: str, payout: int) -> None:
    balances[owner] = 0
    note(f"sets {owner}'s balance to 0 for payout {payout}")


def post_withdraw(request: Request) -> Answer:
    global coins, payouts
    owner = request.path.split("/")[-1]
    amount = balances[owner]
    if not amount:
        return 409, "nothing to withdraw"
    if env("rule") == "reread":
        amount = balances[owner]
        note(f"reads {owner}'s balance again: {amount}")
    if env("rule") == "reserves":
        note(f"holds {coins} coins, and needs {amount}")
        if coins < amount:
            return 409, "not enough coins"
    if coins < amount:
        return 500, f"only {coins} coins left"
    coins -= amount
    payouts += 1
    payout, receipt = payouts, f"payout {payouts}: {amount} coins"
    if env("rule") == "clear-first":
        clear_balance(owner, payout)
    http(owner, Request("POST", "/receive", receipt))
    if env("rule") != "clear-first":
        clear_balance(owner, payout)
    return 200, receipt


def post_receive(request: Request) -> Answer:
    global has_called_back
    if env("role") == "thief" and not has_called_back:
        has_called_back = True
        http("vault", Request("POST", "/withdraw/Eve"))
    return 200, None
