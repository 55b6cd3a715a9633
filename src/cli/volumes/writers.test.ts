/** Tests the rule that only one instance writes to local data. No brain or cell is running. */
import { beforeEach, expect, test } from 'vitest';
import { knowingCell } from '../../../test/kit/applications/application-world.ts';
import { buildDesired } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { mountOf } from '../../../test/kit/volumes/volume-play.ts';
import type { ProcessGuid } from '../../model/ids.ts';

const fixture = cliFixture();
beforeEach(() => fixture.seed({ cells: [knowingCell('a')] }));

const skep = (line: string) => fixture.skep(line.split(' '));
const desired = (guid: string) => fixture.api.replica.state.desired.get(guid as ProcessGuid)?.value;
const database = { kind: 'volume', volume: 'data', path: '/var/lib/postgresql/data' } as const;

async function done(line: string): Promise<void> {
  const { code, err } = await skep(line);
  expect(code, err).toBe(0);
}

async function refused(line: string, said = '--shared-mount /data'): Promise<void> {
  expect(await skep(line)).toMatchObject({ code: 2, err: expect.stringContaining(said) });
}

test.each(['data:/data', '/srv/data:/data'])('refuses a second writer of %s', async (mount) => {
  await refused(`run web web:1 -d -n 2 -v ${mount}`);
  await refused(`run web web:1 -d --autoscale 1..3 --cpu-percent 50 -v ${mount}`);
  await done(`run web web:1 -d -v ${mount}`);

  await refused('scale web 2 -d');
  await refused('scale web 2 --plan');
  await refused('update web -dy -n 2');
  await refused('update web -dy --autoscale 1..3 --cpu-percent 50');
  await refused(`update web -dy -n 2 --volume-rm /data`, 'finish the update first');
  expect(desired('web')).toMatchObject({ instances: 1, generation: 1 });

  await done('run many web:1 -d -n 2');
  await refused(`update many -dy -v ${mount}`);
});

test('allows mounts that no two instances write to', async () => {
  await done('run reader web:1 -d -n 2 -v data:/data:ro -v /var/run/docker.sock:/var/run/docker.sock');
  await done('run own web:1 -d -n 2 --volume-each own:/data');
  await done('run apart web:1 -d -n 2 --max-per-cell 1 -v /srv/data:/data');
  await refused('update apart -dy --max-per-cell 2');
  await done('run global web:1 -d --every-cell -v /srv/data:/data');
  await refused('update global -dy --no-every-cell -n 2');
});

test('marking a mount as shared allows more writers, and creates no new version', async () => {
  await done('run web web:1 -d -v data:/data');
  await done('update web -dy --shared-mount /data');
  await done('scale web 3 -d');
  expect(desired('web')).toMatchObject({ instances: 3, generation: 1 });

  await done('update web -dy -n 1 --no-shared-mount');
  await refused('scale web 2 -d');
});

test('an existing count stays allowed after a stop and a rollback, but cannot grow', async () => {
  await fixture.seed({ desired: [buildDesired({ guid: 'web', instances: 3, mounts: [mountOf('data')] })] });
  await done('scale web 0 -d');
  await done('scale web 3 -d');
  await refused('scale web 4 -d', 'sharedMounts');

  await done('update web -dy --volume-rm data');
  await done('rollback web 1 -dy');
  expect(desired('web')).toMatchObject({ instances: 3, mounts: [{ volume: 'data' }] });
});

test("reports existing writers of a database's files until one is left", async () => {
  await fixture.seed({ desired: [buildDesired({ guid: 'db', instances: 2, mounts: [database] })] });
  const problem = 'instances of db write to the database in volume data';
  expect((await skep('status')).out).toContain(problem);

  await done('scale db 1 -d');
  expect((await skep('status')).out).not.toContain(problem);
  await refused('scale db 2 -d', 'would corrupt its database');
});
