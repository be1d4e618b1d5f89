// A service whose requests hang once a call has failed.

import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";

const never = new Promise(() => {});
let isBroken = false;

/** @param {number} amount */
function double(amount) {
  const result = amount * 2;
  return result;
}

/** @param {{ amount: number }} order */
async function charge(order) {
  const start = Date.now();
  debugger;
  await fetch(`${process.env.API}/p`, { method: "POST" }).catch(() => (isBroken = true));
  const total = double(order.amount);
  return { start, total };
}

async function admit() {
  await sleep(20);
  if (isBroken) await never;
}

async function audit() {
  await sleep(30);
  await never;
}

createServer(async (request, response) => {
  if (request.method !== "POST") return response.end();
  audit();
  await admit();
  response.end(JSON.stringify(await charge({ amount: 21 })));
}).listen(process.env.PORT);
