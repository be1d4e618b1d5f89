// Flash sale orders: no unit is sold twice, and no buyer gets more than the limit.

import { transaction } from "../db.js";
import { Refusal } from "../refusal.js";
import { app, serve } from "../serve.js";

// The maximum number of units per buyer, across all products.
const LIMIT = 4;

app.post("/orders/:id", async (request, response) => {
  const { id } = request.params;
  const { buyer, product, quantity } = request.body;
  const rejection = await transaction(async (tx) => {
    //| // TODO: concurrent orders can run between these statements.
    // Orders that don't exist yet can't be locked, so lock the buyer's row instead. //<
    await tx.query("select from buyers where name = $1 for update", [buyer]); //<
    const sum = await tx.query(
      "select coalesce(sum(quantity), 0)::int as bought from orders where buyer = $1",
      [buyer],
    );
    if (sum.rows[0].bought + quantity > LIMIT) return "over the limit";
    //| const { rows } = await tx.query("select available from stock where product = $1", [product]);
    //| if (rows[0].available < quantity) return "sold out";
    //| const left = rows[0].available - quantity;
    //| await tx.query("update stock set available = $2 where product = $1", [product, left]);
    //<
    // The check and the subtraction are atomic, because both happen under the row lock.
    const taken = await tx.query(
      "update stock set available = available - $2 where product = $1 and available >= $2",
      [product, quantity],
    );
    if (taken.rowCount === 0) return "sold out";
    //>
    await tx.query("insert into orders values ($1, $2, $3, $4)", [id, buyer, product, quantity]);
    return null;
  });
  if (rejection) throw new Refusal(409, rejection);
  response.json({});
});

serve();
