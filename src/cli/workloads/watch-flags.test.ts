/** In-process tests of `--watch-image` and its options. */
import { expect, test } from 'vitest';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import type { ProcessGuid } from '../../model/ids.ts';

const fixture = cliFixture();
const { skep } = fixture;
const web = () => fixture.api.replica.state.desired.get('web' as ProcessGuid)?.value;

test('each flag changes only its own setting without creating a new definition', async () => {
  const hours = { autoUpdate: '02:00-05:00', timeZone: 'Asia/Tokyo' };
  const steps = [
    ['--auto-update 02:00-05:00 --time-zone Asia/Tokyo', hours],
    ['--watch-image-every 1h', { ...hours, everyMs: 3_600_000 }],
    ['--no-auto-update', { everyMs: 3_600_000 }],
    ['--no-watch-image', undefined],
  ] as const;
  await skep(['run', 'web', 'app:1', '-d', '--watch-image']);
  expect(web()?.watchImage).toEqual({});
  expect((await skep(['image', 'watched'])).out).toMatch(/web +app:1 .*not checked yet/);
  for (const [flags, setting] of steps) {
    const { code, err } = await skep(['update', 'web', '-d', '-y', ...flags.split(' ')]);
    expect([code, web()?.watchImage, web()?.generation], err).toEqual([0, setting, 1]);
  }
});

test.each([
  ['--auto-update 2-5', /--auto-update: .*such as 02:00-05:00/],
  ['--auto-update 02:00-05:00 --time-zone Mars/Base', /invalid time zone/],
  ['--time-zone UTC', /requires --auto-update/],
  ['--watch-image-every 5s', /at least a minute/],
])('rejects %s', async (flags, words) => {
  const { code, err } = await skep(['run', 'web', 'app:1', '-d', ...flags.split(' ')]);
  expect([code, err, web()]).toEqual([2, expect.stringMatching(words), undefined]);
});
