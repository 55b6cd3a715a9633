/** Every placement rule can be set from the command line, is stored in the record, and is validated. */
import { describe, expect, test } from 'vitest';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import type { ProcessGuid, TaskGuid } from '../../model/ids.ts';
import { placementSchema } from '../../model/placement.ts';

const fixture = cliFixture();
const skep = (...args: string[]) => fixture.skep(args);

const web = () => fixture.api.replica.state.desired.get('web' as ProcessGuid)?.value;
const both: [string[], object][] = [
  [['--os', 'linux', '--arch', 'arm64'], { os: 'linux', arch: 'arm64' }],
  [['--tag', 'gpu', '--tag', 'fast'], { tags: ['gpu', 'fast'] }],
  [['--runtime', 'runsc'], { runtime: 'runsc' }],
  [['--volume-driver', 'nfs', '--volume-driver', 'ceph'], { volumeDrivers: ['nfs', 'ceph'] }],
  [['--same-cell-as', 'db'], { sameCellAs: 'db' }],
  [['--not-with', 'noisy', '--not-with', 'loud'], { notWith: ['noisy', 'loud'] }],
];

describe('skep run', () => {
  test.each([
    ...both,
    [['--sticky'], { sticky: true }],
    [['--spread-by', 'rack'], { spreadBy: 'rack' }],
    [['--max-per-cell', '2'], { maxPerCell: 2 }],
  ] as [string[], object][])('stores %j as a placement rule', async (flags, rules) => {
    expect(await skep('run', 'web', 'busybox', '--detach', ...flags)).toMatchObject({ code: 0 });
    expect(web()?.placement).toEqual(placementSchema.parse(rules));
  });

  test('stores --priority and --host-port as top-level fields', async () => {
    const flags = ['--priority', '-5', '--host-port', '8080:80', '--host-port', '8443:443'];
    expect(await skep('run', 'web', 'busybox', '--detach', ...flags)).toMatchObject({ code: 0 });
    expect(web()).toMatchObject({
      priority: -5,
      fixedPorts: [
        { containerPort: 8080, hostPort: 80 },
        { containerPort: 8443, hostPort: 443 },
      ],
    });
  });

  test.each([
    [['--max-per-cell', '0'], /--max-per-cell/],
    [['--priority', '2000'], /--priority/],
    [['--host-port', '80'], /--host-port/],
    [['-p', '9000', '--host-port', '80:9000'], /CONTAINER:HOST[\s\S]*--host-port 9000:80/],
    [['--spread-by', 'my rack'], /--spread-by: may only contain letters/],
  ])('rejects %j, naming the flag and creating nothing', async (flags, said) => {
    const { code, err } = await skep('run', 'web', 'busybox', '--detach', ...flags);
    expect({ code, err }).toEqual({ code: 2, err: expect.stringMatching(said) as string });
    expect(web()).toBeUndefined();
  });
});

test.each(both)('skep task run stores %j as a placement rule', async (flags, rules) => {
  expect(await skep('task', 'run', 'job', 'busybox', '--detach', ...flags)).toMatchObject({ code: 0 });
  const task = fixture.api.replica.state.tasks.get('job' as TaskGuid)?.value;
  expect(task?.placement).toEqual(placementSchema.parse(rules));
});

describe('skep settings', () => {
  test('changes only the given settings and prints the result', async () => {
    const { code, out } = await skep('settings', 'maxStarting=20', 'maxStartingPerCell=4', 'preemption=true');
    expect(code).toBe(0);
    expect(out).toMatch(/^maxStarting +20$/m);
    expect(fixture.api.replica.state.settings?.value).toMatchObject({
      maxStarting: 20,
      maxStartingPerCell: 4,
      preemption: true,
      binPackWeight: 0,
    });
  });
  test('shows, sets and validates requestWaitSeconds', async () => {
    expect((await skep('settings')).out).toMatch(/^requestWaitSeconds +60$/m);
    expect((await skep('settings', 'requestWaitSeconds=5')).out).toMatch(/^requestWaitSeconds +5$/m);
    expect((await skep('settings', 'requestWaitSeconds=301')).err).toContain('300');
  });
  test.each([
    ['maxstarting=2', /unknown setting "maxstarting"[^]*maxStarting/],
    ['preemption=yes', /true or false/],
    ['binPackWeight=-1', /a non-negative number/],
  ])('rejects %s', async (change, said) => {
    expect(await skep('settings', change)).toMatchObject({
      code: 2,
      err: expect.stringMatching(said) as string,
    });
  });
});
