import { expect, test } from 'vitest';
import { buildActual } from '../../../test/kit/builders.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import type { Cli } from '../cli.ts';
import { type Line, shownText } from '../core/escape.ts';
import { painter } from '../core/format.ts';
import { watchUsers } from './new-data.ts';

const data = { domain: 'shop', name: 'data' };

/** The instance is refused at the first look, and runs at the later ones. */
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

test('it says at the first look that another volume must follow', async () => {
  const { said, code } = restored('lost');
  expect(await code).toBe(1);
  expect(said[0]).toContain('db also requires shop/dumps on the same host');
});

test('a refusal from before the last volume has followed does not count', async () => {
  const { clock, said, code } = restored('new');
  await clock.advance(10_000);
  expect([await code, said]).toEqual([0, ['db is running with the new data.']]);
});
