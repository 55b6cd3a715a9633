import { expect, test } from 'vitest';
import { systemClock } from '../../base/node/system-clock.ts';
import type { Cli } from '../session/cli.ts';
import { MigrationGroup } from './take-over-group.ts';

interface Behaviour {
  readonly failsAt?: 'plan' | 'start';
  readonly mayGoBack?: boolean;
}

/** Migrates `db` and its client `web`, and returns the steps in the order they happened. */
async function migrate(db: Behaviour, web: Behaviour): Promise<string[]> {
  const steps: string[] = [];
  const call = async () => ({
    apply: { kind: 'up', steps: [] },
    wanted: 1,
    completed: 0,
    ready: Number(steps.includes('db starts')),
  });
  const cli = { client: { call }, io: { clock: systemClock }, signal: new AbortController().signal };
  const group = new MigrationGroup(cli as unknown as Cli, [
    { name: 'db', needs: [] },
    { name: 'web', needs: ['db'] },
  ]);

  await Promise.allSettled(
    Object.entries({ db, web }).map(([name, { failsAt, mayGoBack = true }], at) =>
      group.run(at, async (member) => {
        if (failsAt === 'plan') throw new Error('refused');
        let hasFailed = failsAt === 'start';
        try {
          await member.beforeStop();
          steps.push(`${name} stops`);
          await member.beforeStart();
          if (!hasFailed) steps.push(`${name} starts`);
        } catch {
          hasFailed = true;
        }
        if ((await member.finish({ hasFailed, mayGoBack })) && steps.includes(`${name} stops`))
          steps.push(`${name} returns`);
        return 0;
      }),
    ),
  );
  return steps;
}

test.each<[string, Behaviour, Behaviour, string]>([
  ['a client stops first and starts last', {}, {}, 'web stops, db stops, db starts, web starts'],
  ['nothing stops if a plan is refused', { failsAt: 'plan' }, {}, ''],
  [
    'all roll back if the client fails',
    {},
    { failsAt: 'start' },
    'web stops, db stops, db starts, db returns, web returns',
  ],
  [
    'a client does not start without its database',
    { failsAt: 'start' },
    {},
    'web stops, db stops, db returns, web returns',
  ],
  [
    'none rolls back unless all can',
    { mayGoBack: false },
    { failsAt: 'start' },
    'web stops, db stops, db starts',
  ],
])('%s', async (_name, db, web, expected) => {
  expect((await migrate(db, web)).join(', ')).toBe(expected);
});
