/** Runs one ACME order, from account registration to the certificate chain. */

import type { IncomingHttpHeaders } from 'node:http';
import acme from 'acme-client';
import { z } from 'zod';
import { connectionWords, refusalText } from '../../../api/routes/acme-text.ts';
import type { Failure } from '../../../api/routes/certificate-step.ts';
import type { KeyPair } from '../../../base/certificates.ts';
import { withDeadline } from '../../../base/clock.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import { parseJson } from '../../../base/core/read-json.ts';
import type { Log } from '../../../base/log.ts';
import { ProxyError } from '../../../base/outgoing/core/proxy-error.ts';
import { retryAfterMs } from '../../../base/outgoing/core/retry-after.ts';
import { readBody, sendRequest } from '../../../base/outgoing/http.ts';
import type { Order } from '../https/acme.ts';
import { runDnsCommand } from './dns-command.ts';
import { type LegoPlace, orderWithLego } from './lego.ts';

const requestMs = 30_000;
const answerMaxBytes = 262_144;
const decisionMs = 180_000;
const refusalSchema = z.object({ type: z.string(), detail: z.string().optional() });

interface Surroundings extends LegoPlace {
  readonly log: Log;
}

interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly data: unknown;
}

export const placeOrder = (order: Order, around: Surroundings): Promise<KeyPair | Failure> =>
  new Talk(order, around).run();

class Talk {
  readonly #order: Order;
  readonly #around: Surroundings;
  readonly #client: acme.Client;
  #stage: Failure['stage'] = 'contact';
  #waitMs = 0;
  #hasRenewalInfo = false;
  /** HTTP status of the last response. */
  #status = 0;

  constructor(order: Order, around: Surroundings) {
    this.#order = order;
    this.#around = around;
    const { directory, ca } = order.settings;
    this.#client = new acme.Client({ directoryUrl: directory, accountKey: order.accountKey });
    // Replace acme-client's transport, which has no options for a CA, timeout or signal, and drops the error type.
    const { http } = this.#client as unknown as {
      http: { request: (url: string, method: string, options?: { data?: object }) => Promise<Answer> };
    };
    const late = () => new Error(`timed out after ${requestMs / 1_000} s`);
    http.request = (url, method, options) =>
      withDeadline(around.clock, requestMs, around.signal, late, (signal) =>
        askAuthority({ url, method, data: options?.data }, ca, signal),
      ).then(
        (answer) => this.#accepted(answer, url),
        (cause: unknown) => Promise.reject(new Error(contactText(new URL(url).host, cause), { cause })),
      );
  }

  async run(): Promise<KeyPair | Failure> {
    const { host, settings, accountKey, dns } = this.#order;
    const client = this.#client;
    try {
      const contact = settings.email === undefined ? [] : [`mailto:${settings.email}`];
      await client.createAccount({ termsOfServiceAgreed: true, contact });
      const [key, request] = await acme.crypto.createCsr(
        { altNames: [host] },
        await acme.crypto.createPrivateEcdsaKey(),
      );
      if (dns !== undefined && 'name' in dns) {
        this.#stage = 'order';
        const ours = { settings, accountKey, accountUrl: client.getAccountUrl(), request: String(request) };
        return {
          certificate: await orderWithLego({ ...ours, provider: dns }, this.#around),
          key: String(key),
        };
      }
      const order = await this.#create();
      this.#stage = 'order';
      await this.#prove(order, dns?.command);
      await client.finalizeOrder(order, request);
      return {
        certificate: await client.getCertificate(await this.#until('valid', order)),
        key: String(key),
      };
    } catch (error) {
      // If lego is missing, no order reached the CA, so Skep can retry soon.
      if (error instanceof SkepError && error.code === 'InvalidConfig') this.#stage = 'contact';
      return { stage: this.#stage, reason: messageOf(error), waitMs: this.#waitMs };
    }
  }

  /** A CA may exempt an order from rate limits if it names the certificate it replaces. */
  async #create(): Promise<acme.Order> {
    const { host, replaces } = this.#order;
    const plain = { identifiers: [{ type: 'dns', value: host }] };
    if (replaces === undefined || !this.#hasRenewalInfo) return await this.#client.createOrder(plain);
    const replacing = { ...plain, replaces };
    return await this.#client.createOrder(replacing).catch((error: unknown) => {
      // Retry without `replaces`: an earlier order may have used it, or the certificate's account key may be lost.
      if (this.#status < 400 || this.#status >= 429) throw error;
      return this.#client.createOrder(plain);
    });
  }

  #accepted(answer: Answer, url: string): Answer {
    const { status, headers, data } = answer;
    const isDirectory = typeof data === 'object' && data !== null && 'newOrder' in data;
    if (url === this.#order.settings.directory && !isDirectory && status < 429)
      throw new Error(
        `${url} is not an ACME directory (status ${status}). To change it: skep https set --directory URL`,
      );
    if (isDirectory) this.#hasRenewalInfo = 'renewalInfo' in data;
    this.#status = status;
    const refusal = refusalSchema.safeParse(data).data;
    // acme-client retries a bad nonce itself.
    if (status < 400 || refusal?.type.endsWith(':badNonce')) return answer;
    this.#waitMs = retryAfterMs(headers['retry-after'], this.#around.clock.now()) ?? 0;
    if (status < 500) this.#stage = 'order';
    throw new Error(
      refusal ? refusalText(refusal, false) : `the CA returned status ${status}. Skep will retry`,
    );
  }

  async #prove(order: acme.Order, dnsCommand: string | undefined): Promise<void> {
    const { host } = this.#order;
    const [proof] = await this.#client.getAuthorizations(order);
    if (proof === undefined || proof.status === 'valid') return;
    const type = dnsCommand === undefined ? 'http-01' : 'dns-01';
    const challenge = proof.challenges.find((each) => each.type === type);
    if (challenge === undefined) throw new Error(`the CA does not offer the ${type} challenge for ${host}`);
    const complete = async (): Promise<void> => {
      if (challenge.status === 'pending') await this.#client.completeChallenge(challenge);
      await this.#until('ready', order);
    };
    if (dnsCommand === undefined) return await complete();
    const name = `_acme-challenge.${host.replace('*.', '')}.`;
    const value = await this.#client.getChallengeKeyAuthorization(challenge);
    try {
      await runDnsCommand(dnsCommand, ['present', name, value], this.#around);
      await complete();
    } finally {
      const { clock, log } = this.#around;
      // Clean up even after an abort, or the TXT record would stay forever.
      await runDnsCommand(dnsCommand, ['cleanup', name, value], {
        clock,
        signal: new AbortController().signal,
      }).catch((error: unknown) => log.warn('https.cleanup_failed', { name, reason: messageOf(error) }));
    }
  }

  async #until(status: 'ready' | 'valid', placed: acme.Order): Promise<acme.Order> {
    const { clock, signal } = this.#around;
    const end = clock.monotonic() + decisionMs;
    for (let ms = 250; clock.monotonic() < end; ms = Math.min(ms * 2, 5_000)) {
      await clock.sleep(ms, signal);
      const order = await this.#client.getOrder(placed);
      if (order.status === status) return order;
      if (order.status !== 'invalid') continue;
      const [proof] = await this.#client.getAuthorizations(order);
      const error = proof?.challenges.find((each) => each.error !== undefined)?.error ?? order.error;
      throw new Error(refusalText(refusalSchema.safeParse(error).data ?? { type: 'no reason' }, true));
    }
    throw new Error(
      `the CA did not finish processing the request within ${decisionMs / 1_000} s. Skep will retry`,
    );
  }
}

async function askAuthority(
  { url, method, data }: { readonly url: string; readonly method: string; readonly data: object | undefined },
  ca: string | undefined,
  signal: AbortSignal,
): Promise<Answer> {
  const headers = { 'content-type': 'application/jose+json' };
  const request = { method, headers, body: data && JSON.stringify(data), signal };
  const answer = await sendRequest(new URL(url), request, { ca });
  const { text, isCut } = await readBody(answer, answerMaxBytes);
  if (isCut) throw new Error('the response is too large');
  // Certificate chains are returned as PEM rather than JSON.
  return { status: answer.statusCode ?? 0, headers: answer.headers, data: parseJson(text) ?? text };
}

function contactText(host: string, error: unknown): string {
  if (error instanceof ProxyError) return `Skep cannot reach the CA at ${host}: ${error.message}`;
  const { code = messageOf(error) } = error as NodeJS.ErrnoException;
  if (/CERT|SIGNATURE/.test(code))
    return `Skep does not trust the ACME server at ${host} (${code}). If it uses a private CA: skep https set --ca FILE`;
  return `the CA at ${host} is not responding (${connectionWords(code)}). Check that the servers can reach it`;
}
