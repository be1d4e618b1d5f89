"""The service that knows the rating of a concert."""

from service import Answer, Request


def get_stars(request: Request) -> Answer:
    return 200, "4 stars"


def ratings() -> dict[str, object]:
    return {"type": "table", "name": "ratings", "columns": ["stars"], "rows": [{"cells": ["4"]}]}
