"""A server that renders invoices in the order in which they were requested."""

from urllib.parse import parse_qsl, urlsplit

from service import Answer, Request, env, note, now, sleep, until

RENDER_SECONDS = 3
# Any longer, and the browser gives up before the invoice is ready.
WAIT_SECONDS_MAX = 2
unfinished: list[object] = []


def get_invoice(request: Request) -> Answer:
    # A proxy would put the arrival time in a header such as X-Request-Start.
    query = dict(parse_qsl(urlsplit(request.path).query))
    ticket, workers = object(), int(env("workers"))
    unfinished.append(ticket)
    until(lambda: ticket in unfinished[:workers])
    try:
        waited = now() - float(query["sent"])
        if env("mode") == "skip_old" and waited > WAIT_SECONDS_MAX:
            note(f"skips {query['user']}'s invoice, which has waited {waited:g} s")
            return 503, None
        note(f"starts on {query['user']}'s invoice")
        sleep(RENDER_SECONDS)
        return 200, "invoice.pdf"
    finally:
        unfinished.remove(ticket)
