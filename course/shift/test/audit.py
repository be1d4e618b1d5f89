"""Compares the shop's database with what its customers were told and what the partner did."""

from customers import Buyer, partner
from oncall import Json
from postgres import Connection

TAX_PERCENT = {"DE": 19, "FR": 20, "NL": 21}
ORDERS = """select o.id, o.status, o.product, o.country, o.amount, i.total, i.tax
from orders o left join invoices i on i.order_id = o.id"""


def audit(buyers: list[Buyer], must_ship: bool) -> dict[Buyer, str]:
    """Describes each damaged order. With `must_ship`, a refund doesn't settle a valid order."""
    try:
        rows = {it["id"]: it for it in Connection("audit").select(ORDERS)}
    except OSError as error:
        return {it: f"{it.order} can't be read: {error}" for it in buyers}
    records = partner("GET /internal/records")
    damage = {}
    for buyer in buyers:
        row = rows.get(buyer.order)
        charges = [it for it in records["charges"] if it["order_id"] == buyer.order]
        paid = [it["amount"] for it in charges if not it["refunded"]]
        if parcels := [it for it in records["parcels"] if it["order_id"] == buyer.order]:
            problem = check_parcels(buyer, parcels) or check_sale(buyer, row, paid)
        else:
            is_owed = buyer.is_confirmed() or (must_ship and bool(row) and buyer.has_valid_card())
            is_in_stock = records["stock"].get(buyer.form["product"]) != 0
            problem = check_unshipped(buyer, row, paid, is_owed and is_in_stock)
        if problem:
            damage[buyer] = f"{buyer.order} {problem}"
    return damage


def check_parcels(buyer: Buyer, parcels: list[Json]) -> str | None:
    if len(parcels) > 1:
        return f"was shipped {len(parcels)} times"
    if buyer.told == "cancelled":
        return "was shipped after the customer was told that it was cancelled"
    if any(parcels[0][it] != buyer.form[it] for it in ("product", "country")):
        return "was shipped with the wrong product or to the wrong country"
    if not parcels[0]["note"].startswith(buyer.form.get("note", "")[:20]):
        return "was shipped without its gift message"
    return None


def check_sale(buyer: Buyer, row: Json | None, paid: list[int]) -> str | None:
    if paid != [buyer.price]:
        return f"was shipped and costs {buyer.price}, but the customer paid {sum(paid)}"
    if not row:
        return "was shipped, but isn't in the database"
    if row["status"] not in ("paid", "shipped"):
        return f"was shipped, but its status is {row['status']}"
    ordered = (buyer.form["product"], buyer.form["country"], buyer.price)
    if (row["product"], row["country"], row["amount"]) != ordered:
        return "doesn't match what the customer ordered"
    if row["total"] is None:
        return "has no invoice"
    percent = TAX_PERCENT.get(row["country"], 0)
    tax = buyer.price * percent / (100 + percent)
    if row["total"] != buyer.price or abs((row["tax"] or 0) - tax) >= 1:
        return "has the wrong total or tax on its invoice"
    return None


def check_unshipped(buyer: Buyer, row: Json | None, paid: list[int], is_owed: bool) -> str | None:
    if buyer.is_confirmed() and not row:
        return "was confirmed, but isn't in the database"
    if paid:
        return "was paid for, but neither shipped nor refunded"
    if is_owed:
        return "was accepted, but never shipped"
    if row and row["status"] != "cancelled":
        return f"isn't paid for, but its status is {row['status']}"
    return None
