/** The network implementation of `Acme`. Loads acme-client lazily, on the first order. */

import { randomBytes } from 'node:crypto';
import { Resolver } from 'node:dns/promises';
import { get, type IncomingMessage } from 'node:http';
import { connectionWords, type Knock } from '../../../api/routes/acme-text.ts';
import { withDeadline } from '../../../base/clock.ts';
import { messageOf } from '../../../base/core/errors.ts';
import type { Log } from '../../../base/log.ts';
import { readBody } from '../../../base/outgoing/http.ts';
import type { Acme } from '../https/acme.ts';
import type { LegoPlace } from './lego.ts';
import { askRenewalWindow } from './renewal-info.ts';

interface Options extends Omit<LegoPlace, 'signal'> {
  readonly log: Log;
  readonly httpPort: number;
}

const knockMs = 5_000;
const renewalInfoMs = 30_000;

export const nodeAcme = ({ clock, log, nameServers, httpPort, ...lego }: Options): Acme => ({
  async addresses(host) {
    // Query DNS directly, because the CA does not see /etc/hosts.
    const resolver = new Resolver({ timeout: 3_000, tries: 2 });
    if (nameServers.length > 0) resolver.setServers(nameServers);
    const answers = await Promise.allSettled([resolver.resolve4(host), resolver.resolve6(host)]);
    const found = answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : []));
    const fault = answers
      .flatMap((answer) => (answer.status === 'rejected' ? String(answer.reason.code) : []))
      .find((code) => code !== 'ENODATA' && code !== 'ENOTFOUND');
    if (found.length > 0 || fault === undefined) return found.sort();
    throw new Error(`DNS server ${resolver.getServers().join(', ')} failed to resolve ${host} (${fault})`);
  },

  async knock(address, host, thumbprint, outer) {
    const token = randomBytes(32).toString('base64url');
    const path = `/.well-known/acme-challenge/${token}`;
    const ask = async (signal: AbortSignal): Promise<Knock> => {
      // Bypass any proxy, to test what responds at this exact address.
      const request = { host: address, port: httpPort, path, headers: { host }, agent: false, signal };
      const response = await new Promise<IncomingMessage>((resolve, reject) =>
        get(request, resolve).on('error', reject),
      );
      const { text } = await readBody(response, 1_000);
      const answer = text.trim() === `${token}.${thumbprint}` ? 'edge' : 'other';
      return { address, answer, detail: `status ${response.statusCode}` };
    };
    try {
      return await withDeadline(
        clock,
        knockMs,
        outer,
        () => new Error(`timed out after ${knockMs / 1_000} s`),
        ask,
      );
    } catch (error) {
      const { code = messageOf(error) } = error as NodeJS.ErrnoException;
      return { address, answer: 'none', detail: connectionWords(code) };
    }
  },

  renewalWindow: (settings, id, outer) =>
    withDeadline(
      clock,
      renewalInfoMs,
      outer,
      () => new Error(`timed out after ${renewalInfoMs / 1_000} s`),
      (signal) => askRenewalWindow(settings, id, clock.now(), signal),
    ),

  checkProvider: async (provider, signal) =>
    (await import('./lego.ts')).checkWithLego(provider, { clock, signal, nameServers, ...lego }),

  order: async (order, signal) =>
    (await import('./order.ts')).placeOrder(order, { clock, log, signal, nameServers, ...lego }),
});
