#!/usr/bin/env python3
"""Workload broadcast, with a bug: each value is sent to the neighbours once, and forgotten.

It works on every network that loses nothing. Run it with `--faults partition`.
"""

from splitbrain import run


def broadcast(node):
    seen = set()

    def learn(value, teller):
        if value in seen:
            return
        seen.add(value)
        for neighbour in node.neighbours:
            if neighbour != teller:
                # Planted bug: nobody ever asks whether it arrived.
                node.send(neighbour, type="gossip", message=value)

    @node.on("broadcast")
    def accept(message):
        learn(message.body["message"], message.src)
        node.reply(message, type="broadcast_ok")

    @node.on("read")
    def read(message):
        node.reply(message, type="read_ok", messages=sorted(seen))

    @node.on("gossip")
    def gossip(message):
        learn(message.body["message"], message.src)


run(broadcast)
