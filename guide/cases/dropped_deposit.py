"""An exchange that follows validators' votes to decide whether a deposit is final."""

from service import Answer, Request, env, note, sleep, until

STAKES = {"Ann": 70, "Ben": 10, "Cy": 10, "Dee": 10}
BLOCK_WITH_DEPOSIT = "8a"
GRACE_SECONDS = 60

votes: dict[str, str] = {}
deposit = "pending"


def post_votes(request: Request) -> Answer:
    validator, block = request.body.split(" for ")
    votes[validator] = block
    return 200, None


def winner(weights: dict[str, int], share: float = 2 / 3) -> str | None:
    for block in votes.values():
        support = sum(weights[validator] for validator in votes if votes[validator] == block)
        if support >= share * sum(weights.values()):
            return block
    return None


def final_block(rule: str) -> str | None:
    if rule == "stake":
        return winner(STAKES)
    return winner(dict.fromkeys(STAKES, 1), 1 if rule == "everyone" else 2 / 3)


def watch_deposit() -> None:
    global deposit
    rule = env("rule")
    note(f"sees Eve's deposit in block {BLOCK_WITH_DEPOSIT}, but not in 8b")
    until(lambda: bool(final_block(rule)))
    if rule == "grace":
        sleep(GRACE_SECONDS)
    deposit = "credited" if final_block(rule) == BLOCK_WITH_DEPOSIT else "dropped"
    action = "credits Eve" if deposit == "credited" else "drops the deposit"
    note(f"treats {final_block(rule)} as final, {action}")


def audit() -> None:
    """Compares the books with the block that the chain itself has chosen."""
    note(f"audit: the chain kept {winner(STAKES)}, Eve's deposit is {deposit}")
