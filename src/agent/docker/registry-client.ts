/** Reads from a registry without the engine, with a private CA or over plain HTTP. It logs in when the registry asks. */
import { type IncomingMessage, request as plainRequest } from 'node:http';
import { request as tlsRequest } from 'node:https';
import { createSecureContext, getCACertificates, type SecureContext } from 'node:tls';
import { z } from 'zod';
import type { Source } from '../../model/registry.ts';

const redirectsMax = 5;
const tokenMaxChars = 1_000_000;
const tokenSchema = z.object({ token: z.string().optional(), access_token: z.string().optional() });

interface Asking {
  readonly method?: string | undefined;
  readonly headers?: Readonly<Record<string, string | undefined>>;
  /** It also ends the body of the answer. */
  readonly signal: AbortSignal;
}

export const basicHeader = ({ username, password }: NonNullable<Source['login']>): string =>
  `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`;

const trustedMax = 4;
/** By CA. To make one stops the thread for a moment, and a server may share it. */
const trusted = new Map<string, SecureContext>();

/** With the usual CAs, because layers often lie at a public service. */
function trusting(ca: string): SecureContext {
  const known = trusted.get(ca);
  if (known !== undefined) return known;
  const all = new Set([ca, ...getCACertificates('default'), ...getCACertificates('system')]);
  const made = createSecureContext({ ca: [...all], allowPartialTrustChain: true });
  if (trusted.size >= trustedMax) trusted.clear();
  trusted.set(ca, made);
  return made;
}

export class RegistryClient {
  readonly #origin: string;
  readonly #basic: string | undefined;
  readonly #ca: string;
  /** What the registry asked for last. */
  #authorization: string | undefined;

  constructor({ host, login, ca = '', plainHttp }: Source) {
    this.#origin = `${plainHttp ? 'http' : 'https'}://${host === 'docker.io' ? 'registry-1.docker.io' : host}`;
    this.#basic = login && basicHeader(login);
    this.#ca = ca;
  }

  /** Resolves with an answer of any status. Throws when there is none. */
  async ask(path: string, asking: Asking): Promise<IncomingMessage> {
    const url = new URL(this.#origin + path);
    const { answer, isOwn } = await this.#follow(url, this.#authorization, asking);
    // Only the registry itself may say where its password goes.
    if (answer.statusCode !== 401 || !isOwn) return answer;
    const challenge = answer.headers['www-authenticate'] ?? '';
    const proof = /^bearer /i.test(challenge) ? await this.#token(challenge, asking.signal) : this.#basic;
    if (proof === undefined) return answer;
    answer.destroy();
    this.#authorization = proof;
    return (await this.#follow(url, proof, asking)).answer;
  }

  /** Undefined: the login is refused. */
  async #token(challenge: string, signal: AbortSignal): Promise<string | undefined> {
    const part = (name: string) => new RegExp(`\\b${name}="([^"]*)"`, 'i').exec(challenge)?.[1];
    const url = new URL(part('realm') ?? '', this.#origin);
    if (url.protocol !== 'https:' && this.#origin.startsWith('https:'))
      throw new Error(`it wants the login without TLS, at ${url.origin}`);
    const service = part('service');
    if (service !== undefined) url.searchParams.set('service', service);
    for (const scope of part('scope')?.split(' ') ?? []) url.searchParams.append('scope', scope);
    const { answer } = await this.#follow(url, this.#basic, { signal });
    const token = await tokenIn(answer);
    if (answer.statusCode === 401 || answer.statusCode === 403) return undefined;
    if (token) return `Bearer ${token}`;
    throw new Error(`its login service ${url.origin} gave no token (HTTP status ${answer.statusCode})`);
  }

  /** Follows redirects. Only the first host gets `authorization`. `isOwn`: the answer is from that host. */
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
    throw new Error(`it redirects more than ${redirectsMax} times`);
  }

  #send(url: URL, { method, headers = {}, signal }: Asking): Promise<IncomingMessage> {
    const given = Object.entries({ ...headers, 'user-agent': 'skep' }).filter(([, value]) => value);
    const isTls = url.protocol === 'https:';
    // A shared agent would reuse a connection that another CA has vouched for.
    const own = { agent: false, ...(isTls && { secureContext: trusting(this.#ca) }) };
    const options = { method, headers: Object.fromEntries(given), signal, ...own };
    const request = isTls ? tlsRequest : plainRequest;
    return new Promise((resolve, reject) => void request(url, options, resolve).on('error', reject).end());
  }
}

async function tokenIn(answer: IncomingMessage): Promise<string | undefined> {
  let text = '';
  for await (const part of answer.setEncoding('utf8')) {
    text += part;
    if (text.length > tokenMaxChars) return undefined;
  }
  try {
    const said = tokenSchema.parse(JSON.parse(text));
    return said.token || said.access_token;
  } catch {
    return undefined;
  }
}
