// A single-threaded service that loses an update across an `await`, unless FIXED=1.
import { once } from "node:events";
import { createServer } from "node:http";
import { connect } from "node:net";

async function redis(...words) {
  const [host, port] = process.env.REDIS.split(":");
  const server = connect(port, host);
  server.write(`*${words.length}\r\n` + words.map((it) => `$${it.length}\r\n${it}\r\n`).join(""));
  const [response] = await once(server, "data");
  server.end();
  return Number(String(response).split("\r\n")[1]);
}

createServer(async (request, response) => {
  const key = `votes:${request.url.split("/")[2]}`;
  if (request.method === "GET") {
    return response.end(JSON.stringify({ votes: await redis("GET", key) }));
  }
  if (process.env.FIXED === "1") {
    await redis("INCR", key);
  } else {
    await redis("SET", key, String((await redis("GET", key)) + 1));
  }
  response.end("{}");
}).listen(process.env.PORT, "127.0.0.1");
