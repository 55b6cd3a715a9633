/** Sends an alert as one HTTP request. */
import { createHmac } from 'node:crypto';
import { chatOf, ntfyOf, ntfyToken } from '../../../../api/alerts/channel-url.ts';
import { statusText } from '../../../../api/failure-text.ts';
import { type Clock, within } from '../../../../base/clock.ts';
import { retryAfterMs } from '../../../../base/outgoing/core/retry-after.ts';
import { readBody, sendRequest } from '../../../../base/outgoing/http.ts';
import { gotifyBody, ntfyBody, webhookBody } from '../core/bodies.ts';
import { discordBody, markdownBody, slackBody, telegramBody } from '../core/chat-bodies.ts';
import { SendError } from '../sender.ts';
import type { Attempt } from './attempt.ts';

const answerMaxBytes = 8_192;
/** Timeout for an error response's body, so a stalled body does not hide the status. */
const bodyWaitMs = 2_000;

export async function sendHttp(attempt: Attempt, clock: Clock, signal: AbortSignal): Promise<void> {
  const { url, data } = requestOf(attempt);
  const body = data === undefined ? undefined : JSON.stringify(data);
  const options = {
    method: body === undefined ? 'GET' : 'POST',
    headers: {
      ...authorization(attempt),
      ...(body !== undefined && {
        'content-type': 'application/json',
        ...signature(attempt, body, clock.now()),
      }),
    },
    body,
    signal,
  };
  const response = await sendRequest(url, options, { ca: attempt.target.ca });
  try {
    const { statusCode: status = 0, headers } = response;
    if (status >= 200 && status < 300) return;
    const reading = readBody(response, answerMaxBytes).then(({ text }) => text);
    const said = await within(clock, bodyWaitMs, () => new Error('late'), reading).catch(() => '');
    const waitMs = retryAfterMs(headers['retry-after'], clock.now());
    throw new SendError(statusText(status, said, attempt.secrets), waitMs);
  } finally {
    response.destroy();
  }
}

/** Builds the URL and payload. Heartbeats have no payload. */
function requestOf({ target: { kind }, message, url: given }: Attempt): { url: URL; data?: object } {
  const url = Object.assign(new URL(given), { username: '', password: '' });
  if (kind === 'heartbeat') return { url };
  if (kind === 'webhook') return { url, data: webhookBody(message) };
  if (kind === 'gotify') return { url, data: gotifyBody(message) };
  if (kind === 'telegram') {
    const data = { chat_id: url.searchParams.get('chat_id'), ...telegramBody(message) };
    url.searchParams.delete('chat_id');
    return { url, data };
  }
  if (kind === 'ntfy') {
    // Publish as JSON, which keeps user text out of the headers.
    const settings = ntfyOf(url);
    url.pathname = settings.base;
    for (const name of ['priority', 'tags']) url.searchParams.delete(name);
    return { url, data: ntfyBody(message, settings) };
  }
  const chat = chatOf(url);
  if (chat !== 'discord') return { url, data: chat === 'slack' ? slackBody(message) : markdownBody(message) };
  // Only Discord's native format can disable mentions. Without `wait`, Discord may acknowledge a message and then drop
  // it.
  url.pathname = url.pathname.replace(/(\/slack)?\/?$/, '');
  url.searchParams.set('wait', 'true');
  return { url, data: discordBody(message) };
}

function authorization({ target, login }: Attempt): Record<string, string> {
  if (login === undefined) return {};
  const token = target.kind === 'ntfy' ? ntfyToken(login) : undefined;
  const basic = Buffer.from(`${login.user}:${login.password}`).toString('base64');
  return { authorization: token === undefined ? `Basic ${basic}` : `Bearer ${token}` };
}

/** Builds the Standard Webhooks headers. The timestamp is per attempt, so receivers can reject replays. */
function signature({ target: { kind, signingKey }, id }: Attempt, body: string, now: number) {
  if (kind !== 'webhook' || signingKey === undefined) return {};
  const timestamp = String(Math.floor(now / 1_000));
  const key = Buffer.from(signingKey.replace(/^whsec_/, ''), 'base64');
  const mac = createHmac('sha256', key).update(`${id}.${timestamp}.${body}`).digest('base64');
  return { 'webhook-id': id, 'webhook-timestamp': timestamp, 'webhook-signature': `v1,${mac}` };
}
