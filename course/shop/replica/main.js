// Addresses: the replica serves most reads, but users always see their own writes.

import { db as primary, pool } from "../db.js";
import { app, serve } from "../serve.js";

const replica = pool(process.env.REPLICA_URL);

app.put("/addresses/:name", async (request, response) => {
  const values = [request.params.name, request.body.address];
  //| await primary.query("update addresses set address = $2 where name = $1", values);
  //| // TODO: the browser sends this token back with every later read.
  //| const after = "";
  //<
  const { rows } = await primary.query(
    "update addresses set address = $2, version = version + 1 where name = $1 returning version",
    values,
  );
  const after = String(rows[0].version);
  //>
  response.json({ after });
});

app.get("/addresses/:name", async (request, response) => {
  const { name } = request.params;
  //| // TODO: the replica may not have this user's last write yet. See request.query.after.
  //| const { rows } = await replica.query("select address from addresses where name = $1", [name]);
  //<
  // One query checks the version and reads the address, so nothing can change in between.
  const select = "select address from addresses where name = $1 and version >= $2";
  const values = [name, Number(request.query.after ?? 0)];
  let { rows } = await replica.query(select, values).catch(() => ({ rows: [] }));
  if (rows.length === 0) ({ rows } = await primary.query(select, values));
  //>
  response.json({ address: rows[0].address });
});

serve();
