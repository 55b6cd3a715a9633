/** Package updates of a real HAProxy under load. */

import { join } from 'node:path';
import { expect, test } from 'vitest';
import { checkHaproxy } from '../../../src/daemon/program-doctor.ts';
import { copyPackage, doctorLimits } from '../../kit/networking/package-copy.ts';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';
import { ask, directory, reason, route, take } from './proxy-fixture.ts';

const installed = copyPackage('haproxy', 'libssl');
const doctor = async () => (await checkHaproxy(join(directory, 'proxy'), doctorLimits))[0];

test.skipIf(because(reason))('reloads after a package update without a failed request', async () => {
  await take([route('shop.test', 'a')]);
  await ask('openSocket', 'shop.test');
  await ask('load', 'shop.test');
  const healthy = await doctor();
  expect(healthy?.value).toMatch(/\d\.\d+\.\d+/);

  const before = await ask('state');
  installed.breakProgram();
  await ask('skipToUpdateCheck');
  await eventually(async () => expect(await ask('events')).toContain('program.update_failed'));
  expect(await ask('state')).toMatchObject({ pid: before.pid, troubles: [] });
  expect((await doctor())?.value).toMatch(/^[\d.]+ is still running, but \S+haproxy has been replaced/);

  const countLoads = async () => (await ask('events')).filter((event) => event === 'proxy.loaded').length;
  for (const update of [installed.replaceProgram, installed.replaceLibrary]) {
    const loads = await countLoads();
    update();
    expect((await doctor())?.value).toContain('has been replaced');
    await ask('skipToUpdateCheck');
    await eventually(async () => expect(await countLoads()).toBe(loads + 1));
    await eventually(async () => expect(await doctor()).toEqual(healthy));
  }

  expect(Object.keys(await ask('counts'))).toEqual(['a']);
  expect(await ask('lastWord', 'still open')).toBe('still open');
  expect(await countLoads()).toBe(3);
});
