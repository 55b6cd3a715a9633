/**
 * A web server that answers everything with 200, and prints each request. It ends when its standard input does.
 *
 *     node receiver.ts ADDRESS PORT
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
