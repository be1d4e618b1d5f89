// Payments: each idempotency key is charged once.

import { transaction } from "../db.js";
import { Refusal } from "../refusal.js";
import { app, serve } from "../serve.js";

app.post("/payments", async (request, response) => {
  const key = request.get("Idempotency-Key");
  if (!key) throw new Refusal(400, "Idempotency-Key is missing");
  const { amount } = request.body;
  const charge = await transaction(async (tx) => {
    //| // TODO: a retry with the same key must not be charged again.
    //| const { rows } = await tx.query(
    //|   "insert into charges (payment, amount) values ($1, $2) returning receipt",
    //|   [key, amount],
    //| );
    //<
    // If another transaction has inserted this key, the insert waits for it to finish.
    const { rows } = await tx.query(
      `insert into charges (payment, amount) values ($1, $2)
       on conflict (payment) do nothing returning receipt, amount`,
      [key, amount],
    );
    if (rows.length === 0) {
      // A new statement takes a new snapshot, so it sees the other transaction's row.
      const first = await tx.query("select receipt, amount from charges where payment = $1", [key]);
      return first.rows[0];
    }
    //>
    await tx.query("update accounts set balance = balance - $1", [amount]);
    return rows[0];
  });
  if (charge.amount !== amount) throw new Refusal(422, "this key belongs to another payment"); //<
  response.json({ receipt: charge.receipt });
});

serve();
