/** Real HTTP and SMTP servers on loopback that receive alerts. Each stops when its test ends. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo, Server, Socket } from 'node:net';
import { buffer, text } from 'node:stream/consumers';
import PostalMime, { type Email } from 'postal-mime';
import { SMTPServer, type SMTPServerOptions } from 'smtp-server';
import { onTestFinished } from 'vitest';
import { validityFrom } from '../../../src/base/certificates.ts';
import { x509Maker } from '../../../src/base/node/x509-maker.ts';

/** A private CA, and its certificate for `address`. */
export async function privateTls(
  address = '127.0.0.1',
  hostNames: string[] = [],
): Promise<{ ca: string; key: string; cert: string }> {
  const validity = validityFrom(Date.now(), 86_400_000);
  const authority = await x509Maker.authority('test CA', validity);
  const { key, request } = await x509Maker.request('receiver');
  const subject = { name: 'receiver', addresses: [address], hostNames };
  const { certificate } = await x509Maker.issue(authority, request, subject, validity);
  return { ca: authority.certificate, key, cert: certificate };
}

export interface Listener {
  /** Includes the port. */
  readonly host: string;
  /** Open connections. */
  readonly sockets: ReadonlySet<Socket>;
}

export async function listening(server: Server): Promise<Listener> {
  const sockets = new Set<Socket>();
  server.on('connection', (socket) => {
    sockets.add(socket);
    socket.on('close', () => sockets.delete(socket)).on('error', () => undefined);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return { host: `127.0.0.1:${(server.address() as AddressInfo).port}`, sockets };
}

export interface HttpCall extends Pick<IncomingMessage, 'method' | 'url' | 'headers'> {
  readonly body: string;
}

export async function httpReceiver(
  answer: (response: ServerResponse, call: HttpCall) => unknown = (response) => response.end('ok'),
  tls?: { key: string; cert: string },
): Promise<Listener & { readonly calls: HttpCall[] }> {
  const calls: HttpCall[] = [];
  const take: RequestListener = (request, response) =>
    void text(request).then(
      (body) => {
        const call = { method: request.method, url: request.url, headers: request.headers, body };
        calls.push(call);
        answer(response, call);
      },
      () => undefined,
    );
  return { ...(await listening(tls ? createTlsServer(tls, take) : createServer(take))), calls };
}

export interface Mail extends Email {
  readonly recipients: readonly string[];
  readonly wasEncrypted: boolean;
}

export interface SmtpReceiver extends Listener {
  readonly mails: Mail[];
  /** `USER:PASSWORD` of each login attempt. */
  readonly logins: string[];
}

/** Accepts logins without TLS, so that tests can detect a password sent in plain text. */
export async function smtpReceiver(options: SMTPServerOptions = {}): Promise<SmtpReceiver> {
  const mails: Mail[] = [];
  const logins: string[] = [];
  const smtp = new SMTPServer({
    authOptional: true,
    allowInsecureAuth: true,
    disableReverseLookup: true,
    onAuth({ username, password }, _session, done) {
      logins.push(`${username}:${password}`);
      done(null, { user: username });
    },
    onData(stream, { envelope, secure }, done) {
      const recipients = envelope.rcptTo.map(({ address }) => address);
      void buffer(stream).then(async (raw) => {
        mails.push({ ...(await PostalMime.parse(raw)), recipients, wasEncrypted: secure });
        done();
      });
    },
    ...options,
  });
  smtp.on('error', () => undefined);
  return { ...(await listening(smtp.server)), mails, logins };
}
