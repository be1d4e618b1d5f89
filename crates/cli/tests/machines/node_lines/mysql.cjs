// A MySQL server that accepts every statement. It starts much faster than a real one.

const GREETING = `\x0a8.0.0\0\x01\0\0\0abcdefgh\0\x08\x82\x21\x02\0\0\0\x15${"\0".repeat(23)}`;
const OK = "\0\0\0\x02\0\0\0";
const PREPARE = 0x16;

const server = require("node:net").createServer((socket) => {
  let [input, statements] = [Buffer.alloc(0), 0];
  /** @type {(sequence: number, body: string) => void} */
  const send = (sequence, body) => {
    socket.write(String.fromCharCode(body.length, 0, 0, sequence) + body, "latin1");
  };
  send(0, GREETING);
  socket.on("data", (data) => {
    input = Buffer.concat([input, data]);
    while (input.length > 4 && input.length >= 4 + input.readUIntLE(0, 3)) {
      const isPrepare = input[3] === 0 && input[4] === PREPARE;
      send(input[3] + 1, isPrepare ? String.fromCharCode(0, ++statements).padEnd(12, "\0") : OK);
      input = input.subarray(4 + input.readUIntLE(0, 3));
    }
  });
});
server.listen(process.env.PORT);
