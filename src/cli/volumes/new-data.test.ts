import { expect, test } from 'vitest';
import { buildActual } from '../../../test/kit/builders.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { type Line, shownText } from '../core/escape.ts';
import { painter } from '../core/format.ts';
import type { Cli } from '../session/cli.ts';
import { watchUsers } from './new-data.ts';

const data = { domain: 'shop', name: 'data' };

/** The instance is unschedulable on the first poll and running on later ones. */
function restored(homeOfDumps: string) {
  const [clock, said] = [virtualClock(), [] as string[]];
  const users = [{ kind: 'lrp', guid: 'db' }];
  const cause = { code: 'volumes-apart', said: '' };
  const looks = [{ ...buildActual({ guid: 'db' }), placementError: { message: 'apart', cause } } as object];
  const running = buildActual({ guid: 'db', state: 'RUNNING', cellId: 'new', routable: true });
  const answers: Record<string, () => unknown> = {
    getVolume: () => ({ users }),
    why: () => ({
      subject: 'db',
      summary: '',
      instances: [{ actual: looks.shift() ?? running, summary: '' }],
    }),
    listVolumes: () => ({
      rows: [
        { ...data, home: 'new', users },
        { ...data, name: 'dumps', home: homeOfDumps, users },
        { ...data, name: 'queue', home: 'lost', users: [] },
      ],
    }),
  };
  const say = (line: Line) => said.push(shownText(line));
  const cli = {
    io: { clock, env: {}, stderr: { write: say }, offsetMinutes: () => 0 },
    client: { call: async (name: string) => answers[name]?.() },
    flags: {},
    signal: new AbortController().signal,
    paint: painter(false),
    note: say,
    warn: say,
  };
  return { clock, said, code: watchUsers(cli as unknown as Cli, data) };
}

test('immediately reports that another volume is needed on the same host', async () => {
  const { said, code } = restored('lost');
  expect(await code).toBe(1);
  expect(said[0]).toContain('db also requires shop/dumps on the same host');
});

test('ignores a stale placement error once all volumes are on the same host', async () => {
  const { clock, said, code } = restored('new');
  await clock.advance(10_000);
  expect([await code, said]).toEqual([0, ['db is running with the new data.']]);
});
