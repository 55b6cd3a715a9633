/** The AlertSender port over the real network. It loads nodemailer for the first mail. */
import { createHash } from 'node:crypto';
import type { AlertMessage } from '../../../../api/alerts/alert-message.ts';
import { loginOf } from '../../../../api/alerts/channel-url.ts';
import { networkText } from '../../../../api/failure-text.ts';
import { type Clock, withDeadline } from '../../../../base/clock.ts';
import { type AlertSender, type AlertTarget, SendError, sendDeadlineMs } from '../sender.ts';
import type { Attempt } from './attempt.ts';
import { sendHttp } from './send-http.ts';

export const nodeSender = (clock: Clock): AlertSender => ({
  async send(target, message, outer) {
    const late = () => new SendError(`no response within ${sendDeadlineMs / 1_000} s`);
    const attempt = attemptOf(target, message);
    try {
      await withDeadline(clock, sendDeadlineMs, outer, late, async (signal) => {
        if (target.kind !== 'mail') return sendHttp(attempt, clock, signal);
        return (await import('./send-mail.ts')).sendMail(attempt, signal);
      });
    } catch (error) {
      outer.throwIfAborted();
      if (error instanceof SendError) throw error;
      throw new SendError(networkText(error, attempt.secrets));
    }
  },
});

function attemptOf(target: AlertTarget, message: AlertMessage): Attempt {
  const url = URL.parse(target.url);
  if (url === null) throw new SendError('invalid channel URL');
  const login = loginOf(url);
  const { user = '', password = '' } = login ?? {};
  const encoded = [password, `${user}:${password}`, `\0${user}\0${password}`].map((text) =>
    Buffer.from(text).toString('base64'),
  );
  const query = [...url.searchParams.values()];
  // Parameter names in these URLs are not secret, and appear in errors such as "chat not found".
  const hasKnownNames = target.kind === 'telegram' || target.kind === 'gotify';
  const inAddress = [user, url.pathname.slice(1), hasKnownNames ? '' : url.search.slice(1), ...query];
  const hash = createHash('sha256').update(`${message.cluster}\n${message.id}`).digest('hex');
  return {
    target,
    message,
    url,
    login,
    id: `msg_${hash.slice(0, 32)}`,
    secrets: [
      ...(login === undefined ? [] : [password, url.password, ...encoded]),
      ...(target.kind === 'mail' ? [] : inAddress.filter((part) => part.length > 3)),
    ],
  };
}
