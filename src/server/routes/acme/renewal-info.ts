/** Fetches a certificate's renewal window from the CA (ARI, RFC 9773), which acme-client does not support. */
import { z } from 'zod';
import { retryAfterMs } from '../../../base/outgoing/core/retry-after.ts';
import { readBody, sendRequest } from '../../../base/outgoing/http.ts';
import type { Order, RenewalWindow } from '../https/acme.ts';

const answerMaxBytes = 65_536;
const directorySchema = z.object({ renewalInfo: z.url({ protocol: /^https$/ }).optional() });
const moment = z.iso.datetime({ offset: true }).transform((text) => Date.parse(text));
const infoSchema = z.object({
  suggestedWindow: z.object({ start: moment, end: moment }).refine(({ start, end }) => start < end),
  explanationURL: z.string().max(500).optional().catch(undefined),
});

/** Returns undefined if the CA does not support ARI. */
export async function askRenewalWindow(
  { directory, ca }: Order['settings'],
  id: string,
  now: number,
  signal: AbortSignal,
): Promise<RenewalWindow | undefined> {
  const { renewalInfo } = directorySchema.parse((await getJson(directory, ca, signal)).data);
  if (renewalInfo === undefined) return undefined;
  const { data, retryAfter } = await getJson(`${renewalInfo.replace(/\/$/, '')}/${id}`, ca, signal);
  const { suggestedWindow, explanationURL } = infoSchema.parse(data);
  return { ...suggestedWindow, explanation: explanationURL, waitMs: retryAfterMs(retryAfter, now) };
}

async function getJson(url: string, ca: string | undefined, signal: AbortSignal) {
  const response = await sendRequest(new URL(url), { signal }, { ca });
  const { text, isCut } = await readBody(response, answerMaxBytes);
  if (isCut) throw new Error(`the response from ${url} is too large`);
  if (response.statusCode !== 200) throw new Error(`${url} returned status ${response.statusCode}`);
  return { data: JSON.parse(text) as unknown, retryAfter: response.headers['retry-after'] };
}
