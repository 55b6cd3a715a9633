/** Commands that watch a change all survive a server outage and exit consistently. */
import { expect, test } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import type { Lack } from '../../api/status/in-force.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Cli } from '../session/cli.ts';
import { type Following, follow, whenChanged } from './follow.ts';
import { pollUntilInForce, settleServices } from './in-force.ts';

const away = new SkepError('Unavailable', 'h1 is away');
const erase = '\r\u001b[1A\u001b[J';

/** The last entry of `answers` repeats indefinitely. */
function fixture<T>(answers: (T | Error)[], isTTY = false) {
  const clock = virtualClock();
  const interrupt = new AbortController();
  const err = { text: '' };
  const write = (text: string): void => void (err.text += text);
  const say = (line: string): void => write(`${line}\n`);
  const io = { clock, env: {}, stderr: { write, isTTY } };
  const cli = { io, flags: {}, signal: interrupt.signal, note: say, warn: say } as unknown as Cli;
  const ask = async (): Promise<T> => {
    const answer = await Promise.resolve(answers.length > 1 ? answers.shift() : answers[0]);
    if (answer instanceof Error) throw answer;
    return answer as T;
  };
  const start = (
    more: Partial<Pick<Following<T>, 'isDone' | 'timeoutMs' | 'patienceMs' | 'afterInterrupt'>> = {},
  ): Promise<unknown> =>
    follow(cli, {
      what: 'the move',
      howToWatch: 'skep volumes',
      everyMs: 500,
      ask,
      isDone: (now) => now === 'done',
      lines: (now) => [String(now)],
      news: whenChanged(String),
      ...more,
    }).catch((error: unknown) => error);
  return { clock, interrupt, err, cli, ask, start };
}

test('retries an unavailable server, even on the first poll, and reports the outage once', async () => {
  const s = fixture([away, away, 'copies', 'copies', 'done']);
  const end = s.start();
  await s.clock.advance(5_000);
  expect(await end).toBe('done');
  expect(s.err.text).toBe('-- h1 is away; retrying --\n-- reconnected --\ncopies\ndone\n');
  expect(s.clock.pendingTimers).toBe(0);
});

test('waiting for a network change survives a server outage', async () => {
  const s = fixture<{ lacks: Lack[] }>([{ lacks: [{ text: 'h2', isUnderWay: true }] }, away, { lacks: [] }]);
  const end = pollUntilInForce(s.cli, 'skep routes', s.ask);
  await s.clock.advance(5_000);
  expect(await end).toEqual({ lacks: [] });
});

test('tolerates a 0.1 server that cannot report pending network changes', async () => {
  const refusing = (field: string): Cli => {
    const s = fixture([new SkepError('InvalidRequest', `${field}: is not a known field`, { field })]);
    return { ...s.cli, client: { call: s.ask } } as unknown as Cli;
  };
  expect(await settleServices(refusing('lacks'), { domain: 'shop' })).toEqual([]);
  expect(await settleServices(refusing('guid'), { guid: 'web' })).toEqual([]);
  await expect(settleServices(refusing('domain'), { domain: 'shop' })).rejects.toThrow('domain');
});

test('shows live progress on a terminal, clearing it before notes and at the end', async () => {
  const s = fixture(['copies', 'copies', away, 'compares', 'done'], true);
  const end = s.start();
  await s.clock.advance(5_000);
  await end;
  expect(s.err.text).toBe(
    `copies\n${erase}-- h1 is away; retrying --\n-- reconnected --\ncompares\n${erase}`,
  );
});

test('gives up after a minute without a server and shows how to check later', async () => {
  const s = fixture(['copies', away]);
  const end = s.start();
  await s.clock.advance(70_000);
  expect(await end).toMatchObject({
    code: 'Unavailable',
    hint: 'the move may still be in progress. Once a server is reachable, run: skep volumes',
  });
});

test('retries until the timeout when patienceMs allows it', async () => {
  const s = fixture(['copies', away]);
  const end = s.start({ timeoutMs: 200_000, patienceMs: 200_000 });
  await s.clock.advance(210_000);
  expect(await end).toMatchObject({ code: 'Timeout' });
});

test('does not retry an authorization error or an error thrown by isDone', async () => {
  const refusal = new SkepError('Unauthorized', 'no');
  expect(await fixture([refusal, 'done']).start()).toBe(refusal);
  const conflict = new SkepError('ResourceConflict', 'taken over');
  const isDone = (): boolean => {
    throw conflict;
  };
  expect(await fixture(['copies']).start({ isDone })).toBe(conflict);
});

test.each([['copies'], [away]])("times out regardless of the server's response: %s", async (next) => {
  const s = fixture(['copies', next]);
  const end = s.start({ timeoutMs: 3_000 });
  await s.clock.advance(3_000);
  expect(await end).toMatchObject({
    code: 'Timeout',
    message:
      'stopped waiting after 3s; the move continues in the background. To check progress: skep volumes',
  });
  expect(s.clock.pendingTimers).toBe(0);
});

test('waits for one response even with the shortest timeout', async () => {
  const s = fixture([away, 'done']);
  const end = s.start({ timeoutMs: 1 });
  await s.clock.advance(1_000);
  expect(await end).toBe('done');
});

test('Ctrl-C stops watching and reports that the change continues', async () => {
  const s = fixture(['copies']);
  const end = s.start({ afterInterrupt: 'To end it: skep volume cancel' });
  await s.clock.advance(1_000);
  s.interrupt.abort(new SkepError('Cancelled', 'interrupted'));
  expect(await end).toMatchObject({ code: 'Cancelled' });
  expect(s.err.text).toBe(
    'copies\nStopped watching; the move continues: skep volumes\nTo end it: skep volume cancel\n',
  );
});
