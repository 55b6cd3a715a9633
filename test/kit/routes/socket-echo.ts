/**
 * A WebSocket echo server. It exits when stdin closes.
 * node socket-echo.ts PORT
 */
import { text } from 'node:stream/consumers';
import { WebSocketServer } from 'ws';

new WebSocketServer({ port: Number(process.argv[2]) }).on('connection', (socket) =>
  socket.on('error', () => undefined).on('message', (data) => socket.send(data)),
);
await text(process.stdin);
process.exit();
