// A WebSocket that echoes bytes, an event stream, and two POSTs with streamed replies.
const server = require('node:http').createServer((request, response) => {
  response.writeHead(200, { 'Content-Type': 'text/event-stream' });
  response.write('data: first\n\n');
  if (request.url === '/ask') setTimeout(() => response.end('data: last\n\n'), 3000);
});
server.on('upgrade', (request, socket) => {
  socket.write('HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\r\n');
  socket.on('error', () => {}).pipe(socket);
});
server.listen(process.env.PORT);
