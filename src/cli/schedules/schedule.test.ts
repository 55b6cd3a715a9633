/** In-process tests of `skep schedule`. */
import { expect, test } from 'vitest';
import { buildDesired } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { put } from '../../server/write.ts';
import { desiredKey } from '../../store/core/keys.ts';

const fixture = cliFixture();
const skep = (line: string, ...words: string[]) => fixture.skep(['schedule', ...line.split(' '), ...words]);
const stored = () => fixture.api.replica.state.schedules.get('night')?.value;

async function withWeb(): Promise<void> {
  const web = buildDesired();
  await fixture.api.seed({ puts: [put(desiredKey(web.guid), web)] });
}

test('add accepts the flags of task run, and set changes only the given settings', async () => {
  const added = await skep(
    'add night hourly app:1 -e A=1 -m 1G --time-zone Asia/Tokyo --time-limit 1h --overlap -- job -x',
  );
  expect(added.err).toContain('night is saved. Next runs (Asia/Tokyo): ');
  expect(
    (await skep('set night --image app:2 --time-limit 0 --no-overlap --schedule', '0 4 * * *')).code,
  ).toBe(0);
  const task = {
    image: 'app:2',
    env: [{ name: 'A', value: '1' }],
    memoryMb: 1_024,
    action: { args: ['job', '-x'] },
  };
  expect(stored()).toMatchObject({ cron: '0 4 * * *', timeZone: 'Asia/Tokyo', job: { task } });
  expect([stored()?.timeLimitMs, stored()?.overlap]).toEqual([undefined, undefined]);
});

test('lists a manual run and mentions it when removing the schedule', async () => {
  await withWeb();
  await skep('add night daily --like web -- report');
  await skep('set night -- report --full');
  expect((await skep('pause night')).err).toContain('night is paused. To resume: skep schedule resume night');
  const task = (await skep('run night -d -o name')).out.trim();
  expect((await skep('ls')).out).toMatch(/night +daily +\S+ +paused +[\d-]+ [\d:]+ +waiting +like web/);
  expect((await skep('show night')).out).toMatch(/like web: report --full\n.*waiting \(manual\)/s);
  expect((await skep('logs night')).err).toContain('no logs found for any run of night');
  expect(JSON.parse((await skep('resume night -o json')).out).next).toHaveLength(3);
  expect((await skep('rm night --yes')).err).toContain(`skep task cancel ${task}`);
  expect(stored()).toBeUndefined();
});

test.each([
  ['add night 0 3 * * * --like web', 'quote all five fields'],
  ['add night daily', 'no service or image specified'],
  ['add night daily --like web --in web -- x', 'cannot be used together'],
  ['add night daily --in web', '--in requires a command'],
  ['add night daily --in web -e A=1 -- x', '--user is the only container option'],
  ['add night daily app:1 --start-within 1s', '--start-within'],
  ['set nigth --overlap', 'schedule "nigth" not found'],
])('rejects %s', async (line, words) => {
  await withWeb();
  const { code, err } = await skep(line);
  expect([code === 0, err, stored()]).toEqual([false, expect.stringContaining(words), undefined]);
});
