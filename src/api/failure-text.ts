/** Formats an alert or log sink delivery failure as one line that is safe to store and display. */
import { z } from 'zod';
import { cleanLine } from '../base/core/clean-text.ts';
import { messageOf } from '../base/core/errors.ts';
import { ProxyError } from '../base/outgoing/core/proxy-error.ts';

const quoteMaxChars = 200;

/**
 * Redacts a remote response. It may echo the request in any encoding, so longer fragments of each secret are hidden
 * too.
 */
export function quoted(said: string, secrets: readonly string[]): string {
  const pieces = secrets
    .flatMap((secret) => [secret, ...(secret.match(/[\p{L}\p{N}]{4,}/gu) ?? [])])
    .filter((piece) => piece !== '')
    .sort((a, b) => b.length - a.length)
    .map((piece) => piece.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'));
  const secret = new RegExp([...pieces, '[A-Za-z0-9+=]{24,}'].join('|'), 'gi');
  return cleanLine(said.replace(secret, '(hidden)'), quoteMaxChars).trim();
}

const errorSchema = z
  .object({ error: z.string(), message: z.string(), description: z.string(), errorDescription: z.string() })
  .partial();

/** Most receivers report errors as JSON, and Slack as plain text. HTML responses are ignored. */
function reasonIn(body: string): string {
  try {
    const { error, message, description, errorDescription } = errorSchema.parse(JSON.parse(body));
    return errorDescription ?? description ?? error ?? message ?? '';
  } catch {
    return /^\s*[<{[]/.test(body) ? '' : body;
  }
}

export function statusText(status: number, body: string, secrets: readonly string[]): string {
  if (status >= 300 && status < 400) {
    return `the endpoint returned a redirect (status ${status}), which Skep does not follow`;
  }
  const reason = quoted(reasonIn(body), secrets);
  return `the endpoint returned status ${status}${reason === '' ? '' : `: ${reason}`}`;
}

const networkFailures = (sender: string, noun: string): readonly (readonly [RegExp, string])[] => [
  [/ECONNREFUSED/, 'connection refused'],
  [/ENOTFOUND|EAI_AGAIN/, `the ${sender} cannot resolve the hostname`],
  [/EHOSTUNREACH|ENETUNREACH/, `the ${sender} has no network route to that host`],
  [/ECONNRESET|EPIPE/, 'the endpoint closed the connection without responding'],
  [/wrong version number|packet length too long/, 'that port does not use TLS: check the scheme and port'],
  [
    /self[- ]signed|unable to (verify|get)/i,
    `the endpoint's certificate is signed by an unknown CA: add the ${noun} with --ca FILE to trust that CA`,
  ],
];

/** Explains a network, TLS or proxy error. */
export function networkText(
  error: unknown,
  secrets: readonly string[],
  sender = 'server',
  noun = 'channel',
): string {
  if (error instanceof ProxyError) return error.message;
  const { code = '' } = error as { readonly code?: string };
  const said = messageOf(error) || code;
  const known = networkFailures(sender, noun).find(([pattern]) => pattern.test(`${code} ${said}`));
  return known?.[1] ?? quoted(said, secrets);
}
