/** Sends an alert by SMTP. */
import { once } from 'node:events';
import { connect } from 'node:net';
import os from 'node:os';
import { domainToASCII } from 'node:url';
import { createTransport } from 'nodemailer';
import { mailOf } from '../../../../api/alerts/channel-url.ts';
import { quoted } from '../../../../api/failure-text.ts';
import { bareHost } from '../../../../base/outgoing/proxy.ts';
import { secureContextFor } from '../../../../base/outgoing/trust.ts';
import { mailBody } from '../core/bodies.ts';
import { SendError } from '../sender.ts';
import type { Attempt } from './attempt.ts';

const answerMaxBytes = 65_536;

export async function sendMail(attempt: Attempt, signal: AbortSignal): Promise<void> {
  const { target, message, url, login } = attempt;
  const { to, from } = mailOf(url, { to: target.to, from: target.from });
  const secure = url.protocol === 'smtps:';
  const host = bareHost(url);
  const port = Number(url.port) || (secure ? 465 : login === undefined ? 25 : 587);
  // When plain text is acceptable, so is a local relay's default self-signed certificate.
  const requireTLS = secure || login !== undefined || target.ca !== undefined;
  // nodemailer takes no abort signal, so pass it a socket that closes at the deadline.
  const connection = connect({ host, port, signal }).on('error', () => undefined);
  try {
    await once(connection, 'connect');
    const { rejected } = await createTransport({
      connection,
      host,
      port,
      secure,
      requireTLS,
      name: greetingName(os.hostname(), from),
      tls: { secureContext: secureContextFor({ ca: target.ca }), rejectUnauthorized: requireTLS },
      auth: login && { user: login.user, pass: login.password },
      maxResponseSize: answerMaxBytes,
    }).sendMail({
      from: { name: 'Skep', address: from },
      to: to.map((address) => ({ name: '', address })),
      ...mailBody(message),
      messageId: `<${attempt.id}${from.slice(from.indexOf('@'))}>`,
      // Suppresses out-of-office replies.
      headers: { 'Auto-Submitted': 'auto-generated' },
    });
    // Fail only for tests, since retrying a real alert would resend it to the other recipients.
    if (rejected.length > 0 && message.state === 'test') {
      // Omit the address, because viewers can read this error.
      const first = to.findIndex((address) => rejected.includes(address)) + 1;
      throw new SendError(
        `the mail server rejected ${rejected.length} of ${to.length} recipients, starting with --to address number ${first}`,
      );
    }
  } catch (error) {
    throw refusalOf(error, attempt.secrets) ?? error;
  } finally {
    connection.destroy();
  }
}

/** The name for EHLO. Some mail servers refuse one without a dot, and the `[127.0.0.1]` that nodemailer sends instead. */
const greetingName = (host: string, from: string): string =>
  host.includes('.') ? host : domainToASCII(from.slice(from.lastIndexOf('@') + 1)) || host;

const refused: Readonly<Record<string, string>> = {
  AUTH: 'the credentials',
  MAIL: 'the sender (--from)',
  RCPT: 'the recipients (--to)',
};

function refusalOf(error: unknown, secrets: readonly string[]): SendError | undefined {
  const { command = '', response } = error as { command?: string; response?: unknown };
  if (typeof response !== 'string') return undefined;
  if (command === 'STARTTLS') {
    return new SendError(
      'the mail server rejected STARTTLS, which Skep requires before sending credentials or mail',
    );
  }
  const what = refused[command.slice(0, 4)] ?? 'the message';
  return new SendError(`the mail server rejected ${what}: ${quoted(response, secrets)}`);
}
