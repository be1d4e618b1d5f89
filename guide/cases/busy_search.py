"""A search server with one CPU, which the running searches share equally."""

from functools import partial

from service import Answer, Request, env, note, now, until

CPU_SECONDS = 2
ADMITTED_MAX = 2
admitted: list[object] = []


def running(threads: int) -> list[object]:
    return admitted[:threads]


def has_changed(threads: int, sharers: int) -> bool:
    return len(running(threads)) != sharers


def compute(threads: int) -> None:
    remaining = float(CPU_SECONDS)
    while remaining > 0:
        start, sharers = now(), len(running(threads))
        until(partial(has_changed, threads, sharers), remaining * sharers)
        remaining = round(remaining - (now() - start) / sharers, 6)


def get_search(request: Request) -> Answer:
    if env("mode") == "shed" and len(admitted) >= ADMITTED_MAX:
        return 503, f"try again in {len(admitted) * CPU_SECONDS} s"
    ticket, threads = object(), int(env("threads"))
    admitted.append(ticket)
    if ticket not in running(threads):
        note(f"queues it as number {len(admitted)} in line")
    until(lambda: ticket in running(threads))
    compute(threads)
    admitted.remove(ticket)
    return 200, "results"
