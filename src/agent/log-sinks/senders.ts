/** Creates the sender for a sink's URL, and tests targets. */
import { networkText } from '../../api/failure-text.ts';
import type { SinkTarget, SinkTest } from '../../api/log-sinks/sink-protocol.ts';
import { parseSinkUrl } from '../../api/log-sinks/sink-url.ts';
import { type Clock, withDeadline } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import { LokiSender } from './loki.ts';
import { ownLine, type Sender, SinkError } from './sender.ts';
import { SyslogSender } from './syslog.ts';

const testDeadlineMs = 10_000;

export function openSender(target: SinkTarget, cellId: string, clock: Clock): Sender {
  const address = parseSinkUrl(target.url);
  const options = { ...address, trust: { ca: target.ca, isOnlyCa: true }, cellId, clock };
  const { user = '', password = '' } = address.login ?? {};
  const url = new URL(target.url);
  const ownPath = url.pathname.replace(/(\/loki\/api\/v1\/push)?\/?$/, '').slice(1);
  const inUrl = [user, ownPath, ...url.searchParams.values(), target.tenant ?? ''].filter(
    (one) => one.length > 3,
  );
  const secrets = [password, url.password, Buffer.from(`${user}:${password}`).toString('base64'), ...inUrl];
  const sender =
    address.kind === 'syslog'
      ? new SyslogSender(options)
      : new LokiSender({ ...options, tenant: target.tenant, secrets });
  const explained = <T>(work: Promise<T>, signal: AbortSignal): Promise<T> =>
    work.catch((error: unknown) => {
      signal.throwIfAborted();
      if (error instanceof SinkError) throw error;
      throw new SinkError(networkText(error, secrets, 'cell', 'sink'));
    });
  return {
    send: (lines, signal) => explained(sender.send(lines, signal), signal),
    get isConfirmDue() {
      return sender.isConfirmDue;
    },
    confirm: (signal) => explained(sender.confirm(signal), signal),
    close: () => sender.close(),
  };
}

/** Tests a target by sending one line over a separate connection. */
export async function testTarget(
  { target, text }: SinkTest,
  { cellId, clock }: { readonly cellId: string; readonly clock: Clock },
  outer: AbortSignal,
): Promise<{ readonly tookMs: number; readonly failure?: string | undefined }> {
  const began = clock.monotonic();
  const sender = openSender(target, cellId, clock);
  const late = () => new SinkError(`no response within ${testDeadlineMs / 1_000} s`);
  const failure = await withDeadline(clock, testDeadlineMs, outer, late, async (signal) => {
    const refusal = await sender.send([ownLine(clock.now(), text)], signal);
    await sender.confirm(signal);
    return refusal?.reason;
  }).catch(messageOf);
  sender.close();
  return { tookMs: Math.round(clock.monotonic() - began), failure };
}
