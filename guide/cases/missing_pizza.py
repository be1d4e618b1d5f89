"""A shop, a model of its kernel's TCP connection, and the kitchen at the other end."""

from service import Answer, Failure, Request, env, http, note, sleep, until

# The shop.
queue: list[str] = []
confirmed: set[str] = set()
# The kernel.
send_buffer: list[str] = []
acknowledged: list[str] = []
# The kitchen.
is_connected = False
receive_buffer: list[str] = []
printed: set[str] = set()


def post_orders(request: Request) -> Answer:
    queue.append("order 7")
    return 202, "queued as order 7"


def forward() -> None:
    order = queue[0]
    while not deliver(order):
        http("kernel", Request("POST", "/reconnect"))
    queue.remove(order)
    note(f"removes {order} from its queue")


def deliver(order: str) -> bool:
    status, _ = http("kernel", Request("POST", "/write", order))
    match env("mode"):
        case "check":
            return status == 200
        case "ack":
            return http("kernel", Request("GET", "/ack"))[0] == 200
        case "confirm":
            return until(lambda: order in confirmed, 2)
    return True


def post_printed(request: Request) -> Answer:
    confirmed.add(request.body)
    return 200, None


def post_write(request: Request) -> Answer:
    send_buffer.append(request.body)
    return 200, f"{len(request.body)} bytes written"


def get_ack(request: Request) -> Answer:
    until(lambda: not send_buffer)
    return (200, "yes") if acknowledged else (503, "connection reset")


def post_reconnect(request: Request) -> Answer:
    return http("kitchen", Request("POST", "/syn"))


def transmit() -> None:
    while until(lambda: bool(send_buffer)):
        try:
            status, _ = http("kitchen", Request("POST", "/packet", send_buffer[0]), timeout=1)
        except Failure:
            continue
        if status == 200:
            acknowledged.append(send_buffer[0])
        send_buffer.pop(0)


def post_syn(request: Request) -> Answer:
    global is_connected
    is_connected = True
    return 200, "connected"


def post_packet(request: Request) -> Answer:
    if not is_connected:
        return 409, "no such connection"
    receive_buffer.append(request.body)
    return 200, "TCP ACK"


def read_orders() -> None:
    while until(lambda: bool(receive_buffer)):
        sleep(1)
        order = receive_buffer.pop(0)
        printed.add(order)
        note(f"prints {order}")
        if env("mode") == "confirm":
            http("shop", Request("POST", "/printed", order))


def get_orders(request: Request) -> Answer:
    return (200, "in the oven") if printed else (404, "no such order")
