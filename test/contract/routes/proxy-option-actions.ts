/** Actions for proxy-program.ts: a login service, and a gRPC client and server. */
import { on, once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type ServerResponse } from 'node:http';
import { promisify } from 'node:util';
import {
  Client,
  credentials,
  Metadata,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
  type StatusObject,
  status,
} from '@grpc/grpc-js';

const questions: { method: string | undefined; url: string | undefined; headers: IncomingHttpHeaders }[] = [];

function forever(response: ServerResponse, start: string, piece: string, everyMs: number): void {
  const { socket } = response;
  socket?.write(start);
  const timer = setInterval(() => socket?.write(piece), everyMs);
  socket?.on('close', () => clearInterval(timer));
}

const ok = 'HTTP/1.1 200 OK\r\n';
const chunked = `${ok}transfer-encoding: chunked\r\n\r\n`;
const raw = (text: string) => (response: ServerResponse) => response.socket?.end(text);

/** Response handlers, keyed by the client's cookie. */
const answers: Record<string, (response: ServerResponse) => unknown> = {
  ann: (response) =>
    response.writeHead(200, { 'remote-user': 'ann', 'remote-groups': ['a', 'b'], 'x-other': 'no' }).end('OK'),
  nameless: (response) => response.writeHead(204).end(),
  token: (response) => response.writeHead(202, { 'remote-user': 't'.repeat(7_000) }).end(),
  hints: raw(`HTTP/1.1 103 Early Hints\r\n\r\n${ok}content-length: 0\r\n\r\n`),
  closes: raw('HTTP/1.0 200 OK\r\n\r\nfine'),
  '': (response) =>
    response.writeHead(302, { location: 'https://login.test/?rd=%2F', 'set-cookie': ['a=1', 'b=2'] }).end(),
  bob: (response) => response.writeHead(403, { 'content-type': 'text/html' }).end('<p>not you</p>'),
  silent: () => undefined,
  nonsense: raw('\x00\x01 200 yes\r\n\r\n'),
  nothing: raw(''),
  status999: raw('HTTP/1.1 999 Odd\r\ncontent-length: 0\r\n\r\n'),
  switches: raw('HTTP/1.1 101 Switching\r\nconnection: upgrade\r\nupgrade: x\r\n\r\n'),
  halfHead: raw(`${ok}remote-user: a`),
  halfBody: raw(`${ok}content-length: 10\r\n\r\nhalf`),
  halfChunks: raw(`${chunked}1\r\na\r\n`),
  slowHead: (response) => forever(response, ok, 'x', 100),
  slowBody: (response) => forever(response, chunked, '1\r\na\r\n', 100),
  slowRest: (response) => forever(response, `${ok}\r\n`, 'a', 100),
  endlessHead: (response) => forever(response, ok, `x: ${'a'.repeat(9_000)}\r\n`, 1),
  endlessBody: (response) => forever(response, chunked, `2000\r\n${'a'.repeat(8_192)}\r\n`, 1),
  endlessRest: (response) => forever(response, `${ok}\r\n`, 'a'.repeat(8_192), 1),
  endlessHints: (response) => forever(response, '', 'HTTP/1.1 103 Early Hints\r\n\r\n', 100),
};

const write = (text: string): Buffer => Buffer.from(text);
const read = (bytes: Buffer): string => bytes.toString();
const method = '/test.Talk/Chat';

function chat(call: ServerDuplexStream<string, string>): void {
  const trailers = new Metadata();
  trailers.set('x-last', 'word');
  call.on('data', (word: string) => {
    if (word === 'fail') call.emit('error', { code: status.NOT_FOUND, details: 'no such word' });
    else call.write(word.toUpperCase());
  });
  call.on('end', () => call.end(trailers));
}

export const optionActions = {
  async serveLogin(address: string) {
    const server = createServer({ maxHeaderSize: 80_000 }, ({ method, url, headers }, response) => {
      questions.push({ method, url, headers });
      answers[headers.cookie ?? '']?.(response);
    });
    await once(server.listen(9091, address), 'listening');
  },
  /** Returns the requests received since the last call. */
  questions: () => questions.splice(0),

  async serveGrpc(address: string) {
    const server = new Server();
    server.register(method, chat, write, read, 'bidi');
    await promisify(server.bindAsync.bind(server))(`${address}:8000`, ServerCredentials.createInsecure());
  },
  /** Sends each word only after the reply to the previous one, so a buffering proxy would hang. */
  async chat(host: string, isTls: boolean, words: readonly string[]) {
    const client = new Client(
      `127.0.0.1:${isTls ? 443 : 80}`,
      isTls
        ? credentials.createSsl(null, null, null, { rejectUnauthorized: false })
        : credentials.createInsecure(),
      { 'grpc.default_authority': host, 'grpc.ssl_target_name_override': host, 'grpc.enable_http_proxy': 0 },
    );
    const call = client.makeBidiStreamRequest(method, write, read, {
      deadline: Date.now() + 25_000,
    });
    const ended = new Promise<StatusObject>((resolve) =>
      call.on('error', () => undefined).on('status', resolve),
    );
    const replies = on(call, 'data', { close: ['status'] });
    const heard: string[] = [];
    for (const word of words) {
      call.write(word);
      const reply = await replies.next().catch(() => undefined);
      if (reply?.done !== false) break;
      heard.push(...(reply.value as string[]));
    }
    call.end();
    const { code, details, metadata } = await ended;
    client.close();
    return { heard, code: status[code], details, last: metadata.get('x-last') };
  },
};
