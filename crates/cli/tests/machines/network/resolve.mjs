// Queries DNS directly instead of reading /etc/hosts, as Nodemailer does.

import assert from "node:assert/strict";
import dns from "node:dns/promises";

for (const name of ["app", "pay", "api.pay.test"]) {
  const { address } = await dns.lookup(name);
  assert.deepEqual(await dns.resolve4(name), [address]);
  await assert.rejects(dns.resolve6(name), { code: "ENODATA" });
}
const { address } = await dns.lookup("app");
const reversed = address.split(".").reverse().join(".");
assert.deepEqual(await dns.resolvePtr(`${reversed}.in-addr.arpa`), ["app"]);
await assert.rejects(dns.resolve4("missing.test"));
