"""The shop's end-to-end tests. They all pass, because none of them sends two requests at once."""

import json
import os
import unittest
from urllib.error import HTTPError
from urllib.request import urlopen


def post(path: str) -> dict[str, object]:
    with urlopen(os.environ["BASE_URL"] + path, b"") as response:
        return dict(json.load(response))

class Checkout(unittest.TestCase):
    def test_each_cart_is_new(self) -> None:
        self.assertNotEqual(post("/carts"), post("/carts"))

    def test_a_cart_can_be_ordered(self) -> None:
        cart = post("/carts")["id"]
        self.assertEqual(post(f"/carts/{cart}/checkout"), {"status": "ordered"})

    def test_a_cart_is_ordered_only_once(self) -> None:
        cart = post("/carts")["id"]
        post(f"/carts/{cart}/checkout")
        with self.assertRaises(HTTPError):
            post(f"/carts/{cart}/checkout")

if __name__ == "__main__":
    unittest.main()
