"""An unknown library. Its first caller starts a task that writes for all of them."""

import asyncio

queues: list["asyncio.Queue[bytes]"] = []
tasks = []


def send(data: bytes) -> None:
    if not queues:
        queues.append(asyncio.Queue())
        tasks.append(asyncio.create_task(write_all()))
    queues[0].put_nowait(data)


def send_now(writer: asyncio.StreamWriter, data: bytes) -> None:
    writer.write(data)


async def write_all() -> None:
    _, writer = await asyncio.open_connection("cache", 6379)
    while True:
        writer.write(await queues[0].get())
