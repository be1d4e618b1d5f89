"""An echo node that supports lockstep, and logs a traceback with each answer."""
import os, sys, traceback

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../../../../demos/python"))
from splitbrain import run


def echo(node):
    @node.on("echo")
    def answer(message):
        try:
            message.body["sender"]
        except KeyError:
            traceback.print_exc()
        node.reply(message, type="echo_ok", echo=message.body["echo"])


run(echo)
