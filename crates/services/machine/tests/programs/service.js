// Passes each request on to the machine `back`, with timers, the pool of threads and random numbers.
const crypto = require('node:crypto');
const fs = require('node:fs/promises');

require('node:http')
  .createServer(async (request, response) => {
    try {
      const body = Buffer.concat(await request.toArray());
      await new Promise(done => setTimeout(done, Math.random() * 5));
      await fs.appendFile('journal', `${crypto.randomUUID()}\n`);
      const answer = await fetch('http://back:8080/', { method: 'POST', body });
      response.setHeader('chance', `${Math.random()} ${crypto.randomUUID()}`);
      response.end(await answer.text());
    } catch {
      response.writeHead(502).end();
    }
  })
  .listen(8080);
