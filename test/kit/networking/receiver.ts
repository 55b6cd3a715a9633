/**
 * A web server that prints each request and responds with 200. It exits when stdin closes.
 * node receiver.ts ADDRESS PORT
 */
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';

const [address, port] = process.argv.slice(2);
const server = createServer(({ method, url }, response) => {
  process.stdout.write(`${method} ${url}\n`);
  response.end();
}).listen(Number(port), address);
await text(process.stdin);
server.closeAllConnections();
server.close();
