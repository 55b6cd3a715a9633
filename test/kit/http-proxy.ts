/** A real HTTP proxy on loopback, set as this process's proxy. It forwards every hostname to loopback. */
import { createServer, request } from 'node:http';
import { connect } from 'node:net';
import { onTestFinished, vi } from 'vitest';
import { type Listener, listening } from './alerts/receivers.ts';

export interface HttpProxy extends Listener {
  /** The requests received, such as `CONNECT a.test:443` or `POST http://a.test/path`. */
  readonly requests: string[];
}

/**
 * Sets the proxy variables until the test ends, in both upper and lower case because programs differ in which they
 * read.
 */
export function useProxy(url: string, noProxy = ''): void {
  const values = { HTTPS_PROXY: url, HTTP_PROXY: url, NO_PROXY: noProxy };
  for (const [name, value] of Object.entries(values))
    for (const spelling of [name, name.toLowerCase()]) vi.stubEnv(spelling, value);
  onTestFinished(() => void vi.unstubAllEnvs());
}

export async function httpProxy(): Promise<HttpProxy> {
  const requests: string[] = [];
  const login = `Basic ${btoa('ann:s3/cret')}`;
  const server = createServer((asked, answer) => {
    const { method, url = '', headers } = asked;
    requests.push(`${method} ${url}`);
    if (headers['proxy-authorization'] !== login) return void answer.writeHead(407).end();
    const { port, pathname: path } = new URL(url);
    const passed = request({ host: '127.0.0.1', port, path, method, headers, agent: false }, (real) =>
      real.pipe(answer.writeHead(real.statusCode ?? 502, real.headers)),
    );
    asked.pipe(passed.on('error', () => answer.destroy()));
  });
  server.on('connect', ({ url = '', headers }, client) => {
    requests.push(`CONNECT ${url}`);
    if (headers['proxy-authorization'] !== login) return void client.end('HTTP/1.1 407 Log in\r\n\r\n');
    if (url.startsWith('forbidden.')) return void client.end('HTTP/1.1 403 Forbidden\r\n\r\n');
    if (url.startsWith('silent.')) return void client.resume().on('end', () => client.destroy());
    const peer = connect(Number(url.split(':').at(-1)), '127.0.0.1', () => {
      client.write('HTTP/1.1 200 OK\r\n\r\n');
      client.pipe(peer).pipe(client);
    });
    peer.on('error', () => client.destroy());
    client.on('close', () => peer.destroy());
  });
  const listener = await listening(server);
  useProxy(`http://ann:s3%2Fcret@${listener.host}`);
  return { ...listener, requests };
}
