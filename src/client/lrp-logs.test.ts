/** Tests following an LRP's logs. See src/tui/log-feed.test.ts for the terminal UI cases. */
import { expect, onTestFinished, test } from 'vitest';
import { buildActual } from '../../test/kit/builders.ts';
import { fakeClient } from '../../test/kit/fake-client.ts';
import { socketPair } from '../../test/kit/socket-pair.ts';
import { virtualClock } from '../../test/kit/virtual-clock.ts';
import { packFrame } from '../api/cells/stream-frames.ts';
import { SkepError } from '../base/core/errors.ts';
import type { Client } from './client.ts';
import { followLrpLogs } from './lrp-logs.ts';

const rows = [2, 0, 1].map((index) => ({
  key: `web/${index}`,
  row: buildActual({ guid: 'web', index, cellId: 'c-1', instanceGuid: `i-${index}`, state: 'RUNNING' }),
}));

test('reads the lowest indexes first, and stops when the server stays unreachable', async () => {
  const clock = virtualClock();
  const away = new SkepError('Unavailable', 'h1 is away');
  let watches = 0;
  const client: Client = {
    ...fakeClient({ clock, address: 'h1' }),
    async *watch() {
      if (watches++ === 0) yield await Promise.resolve({ type: 'snapshot', revision: 1, rows } as const);
      throw away;
    },
    openStream: () => Promise.reject(away),
  };
  const told: string[] = [];
  const tell = (text: string): void => void told.push(text);
  const end = followLrpLogs(
    { client, clock, signal: new AbortController().signal, note: tell },
    {
      guid: 'web',
      isAsked: () => true,
      range: { tail: 10, since: undefined },
      streamsMax: 2,
      onAway: tell,
      onCrowd: (shown, waiting) => tell(`${shown} shown, ${waiting} left out`),
      open({ name }) {
        tell(name);
        const line = (): Promise<void> => Promise.resolve();
        return { opened: () => undefined, line, ended: () => tell('ended'), failed: () => tell('failed') };
      },
    },
  ).catch((error: unknown) => error);
  await clock.advance(70_000);
  expect(await end).toBe(away);
  expect(told).toEqual(['web/0', 'web/1', '2 shown, 1 left out', '-- h1 is away; retrying --']);
  // A log that retried forever would keep `skep logs -f` running after the error.
  expect(clock.pendingTimers).toBe(0);
});

/** Follows one instance whose log streams end immediately, as when an older agent stops. */
async function following() {
  const [clock, stop] = [virtualClock(), new AbortController()];
  const seen = { streams: 0, notes: [] as string[], isAway: false };
  let change = Promise.withResolvers<typeof rows>();
  const client: Client = {
    ...fakeClient({ clock, address: 'h1' }),
    async *watch() {
      while (!stop.signal.aborted) {
        const next = await change.promise;
        change = Promise.withResolvers();
        yield { type: 'snapshot', revision: 1, rows: next } as const;
      }
    },
    async openStream() {
      if (seen.isAway) throw new SkepError('Unavailable', 'c-1 is away');
      const { left, right } = socketPair();
      seen.streams += 1;
      await right.send(packFrame('control', Buffer.from('{"kind":"exit"}')));
      return left;
    },
  };
  const note = (text: string): void => void seen.notes.push(text);
  void followLrpLogs(
    { client, clock, signal: stop.signal, note },
    {
      guid: 'web',
      isAsked: () => true,
      range: { tail: 10, since: undefined },
      streamsMax: 2,
      onAway: note,
      onCrowd: () => undefined,
      open: () => ({
        opened: () => undefined,
        line: () => Promise.resolve(),
        ended: () => note('ended'),
        failed: (error) => note(String(error)),
      }),
    },
  );
  onTestFinished(() => stop.abort());
  const show = async (next: typeof rows): Promise<void> => {
    change.resolve(next);
    await clock.advance(2_500);
  };
  await show(rows.slice(0, 1));
  return { seen, show };
}

test('reopens a log that ends without a status while its instance exists', async () => {
  const { seen, show } = await following();
  expect([seen.streams, seen.notes]).toEqual([3, []]);
  await show([]);
  expect(seen.notes).toEqual(['ended']);
});

test('reports logs on a lost host as unavailable instead of ended', async () => {
  const { seen, show } = await following();
  seen.isAway = true;
  await show(rows.slice(0, 1).map(({ key, row }) => ({ key, row: { ...row, presence: 'SUSPECT' } })));
  await show([]);
  expect(seen.notes).toEqual([
    'logs of web/2 on c-1 are unavailable: the host is down',
    expect.stringContaining('skep logs web/2 --history'),
  ]);
});
