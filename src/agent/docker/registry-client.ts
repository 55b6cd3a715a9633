/**
 * A registry client that bypasses the engine, with support for private CAs and plain HTTP. Authenticates when
 * challenged.
 */

import type { IncomingMessage } from 'node:http';
import { z } from 'zod';
import { readJson } from '../../base/core/read-json.ts';
import { HttpClient, readBody } from '../../base/outgoing/http.ts';
import type { Source } from '../../model/registry.ts';

const redirectsMax = 5;
const tokenMaxBytes = 1_000_000;
const tokenSchema = z.object({ token: z.string().optional(), access_token: z.string().optional() });

interface Asking {
  readonly method?: string | undefined;
  readonly headers?: Readonly<Record<string, string | undefined>>;
  /** Also aborts the response body. */
  readonly signal: AbortSignal;
}

export const basicHeader = ({ username, password }: NonNullable<Source['login']>): string =>
  `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`;

export class RegistryClient {
  readonly #origin: string;
  readonly #basic: string | undefined;
  readonly #http: HttpClient;
  /** The Authorization header for the registry's latest challenge. */
  #authorization: string | undefined;

  constructor({ host, login, ca, plainHttp }: Source) {
    this.#origin = `${plainHttp ? 'http' : 'https'}://${host === 'docker.io' ? 'registry-1.docker.io' : host}`;
    this.#basic = login && basicHeader(login);
    // The default CAs are trusted too, because layers are often hosted on a public service.
    this.#http = new HttpClient({ ca });
  }

  /** Resolves with the response, whatever its status. Throws if there is no response. */
  async ask(path: string, asking: Asking): Promise<IncomingMessage> {
    const url = new URL(this.#origin + path);
    const { answer, isOwn } = await this.#follow(url, this.#authorization, asking);
    // Only the registry itself may decide where its credentials are sent.
    if (answer.statusCode !== 401 || !isOwn) return answer;
    const challenge = answer.headers['www-authenticate'] ?? '';
    const proof = /^bearer /i.test(challenge) ? await this.#token(challenge, asking.signal) : this.#basic;
    if (proof === undefined) return answer;
    answer.destroy();
    this.#authorization = proof;
    return (await this.#follow(url, proof, asking)).answer;
  }

  /** Returns undefined if the credentials are rejected. */
  async #token(challenge: string, signal: AbortSignal): Promise<string | undefined> {
    const part = (name: string) => new RegExp(`\\b${name}="([^"]*)"`, 'i').exec(challenge)?.[1];
    const url = new URL(part('realm') ?? '', this.#origin);
    if (url.protocol !== 'https:' && this.#origin.startsWith('https:'))
      throw new Error(`the registry requests credentials without TLS, at ${url.origin}`);
    const service = part('service');
    if (service !== undefined) url.searchParams.set('service', service);
    for (const scope of part('scope')?.split(' ') ?? []) url.searchParams.append('scope', scope);
    const { answer } = await this.#follow(url, this.#basic, { signal });
    const token = await tokenIn(answer);
    if (answer.statusCode === 401 || answer.statusCode === 403) return undefined;
    if (token) return `Bearer ${token}`;
    throw new Error(
      `the registry's authentication server ${url.origin} returned no token (HTTP status ${answer.statusCode})`,
    );
  }

  /**
   * Follows redirects, sending `authorization` only to the first origin. `isOwn` is true if that origin sent the
   * response.
   */
  async #follow(first: URL, authorization: string | undefined, asking: Asking) {
    for (let url = first, turn = 0; turn <= redirectsMax; turn++) {
      const isOwn = url.origin === first.origin;
      const headers = { ...asking.headers, authorization: isOwn ? authorization : undefined };
      const answer = await this.#send(url, { ...asking, headers });
      const { location } = answer.headers;
      if (Math.floor((answer.statusCode ?? 0) / 100) !== 3 || location === undefined)
        return { answer, isOwn };
      answer.destroy();
      url = new URL(location, url);
    }
    throw new Error(`the registry redirected the request more than ${redirectsMax} times`);
  }

  #send(url: URL, { method, headers = {}, signal }: Asking): Promise<IncomingMessage> {
    const given = Object.entries(headers).filter(([, value]) => value);
    return this.#http.send(url, { method, headers: Object.fromEntries(given), signal });
  }
}

async function tokenIn(answer: IncomingMessage): Promise<string | undefined> {
  const { text, isCut } = await readBody(answer, tokenMaxBytes);
  if (isCut) return undefined;
  const said = readJson(tokenSchema, text);
  return said?.token || said?.access_token;
}
