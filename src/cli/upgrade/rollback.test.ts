/** A rollback to a release that cannot read all records. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type ApiServer, startApiServer } from '../../../test/kit/api-server.ts';
import { buildDesired } from '../../../test/kit/builders.ts';
import { runCli } from '../../../test/kit/cli/cli-run.ts';
import { defaultBrainSettings } from '../../model/cell-spec.ts';
import { meshHostSchema } from '../../model/mesh.ts';
import { routeSchema } from '../../model/route.ts';
import { sidecarsSchema } from '../../model/sidecar.ts';
import { put } from '../../server/write.ts';
import { desiredKey, keyOf, routeKey, settingsKey } from '../../store/core/keys.ts';

let api: ApiServer;
let folder: string;

async function skep(...words: string[]): Promise<string> {
  const run = runCli(words, { server: api.socketPath });
  return `${(await run.code) === 0 ? 'done' : 'failed'}: ${run.out.text}${run.err.text}`;
}

function rollBack(version: string, ...flags: string[]): Promise<string> {
  const file = join(folder, 'skep.run');
  writeFileSync(file, `#!/bin/sh\n#skep-release 1\n#version ${version}\n#release r\n#arch x64\n`);
  return skep('upgrade', file, '--rollback', '--yes', ...flags);
}

function seedNewer(): Promise<unknown> {
  const route = { v: 1, host: 'a.test', targets: [{ guid: 'web', port: 80 }], at: 0, by: '' };
  const forwardAuth = { guid: 'auth', port: 1, headers: ['Remote-User'] };
  const lrp = buildDesired({ guid: 'shop_db', dockerDefaults: {} });
  return api.seed({
    puts: [
      put(routeKey('a.test'), routeSchema.parse(route)),
      put(routeKey('a.test/admin'), routeSchema.parse({ ...route, path: '/admin', forwardAuth })),
      put(desiredKey(lrp.guid), lrp),
      put(settingsKey, { ...defaultBrainSettings, requestWaitSeconds: 5 }),
    ],
  });
}

beforeEach(async () => {
  api = await startApiServer();
  folder = mkdtempSync(join(tmpdir(), 'skep-rollback-'));
});
afterEach(async () => {
  rmSync(folder, { recursive: true });
  await api.close();
});

test('refuses and lists the unreadable records, even with --yes', async () => {
  await seedNewer();
  const said = await rollBack('0.2.0');
  expect(said).toMatch(/^failed: .*Routes: a\.test\/admin\n.*cannot read 3 records.*--anyway/s);
  expect(said).toContain('Services: shop_db\n');
  expect(said).toContain('requestWaitSeconds');
});

test('proceeds with --force or when the older release can read all records', async () => {
  const goesOn = 'the cluster has no leader';
  expect(await rollBack('0.2.0')).toContain(goesOn);
  await seedNewer();
  expect(await rollBack('0.2.0', '--force')).toMatch(new RegExp(`a\\.test/admin.*${goesOn}`, 's'));
  expect(await rollBack('0.2.1')).toContain(goesOn);
  expect(await rollBack('0.3.0')).toContain(goesOn);
});

test('skep debug newer lists only records that the older release cannot read', async () => {
  expect(await skep('debug', 'newer')).toBe('done: ');
  await seedNewer();
  expect(await skep('debug', 'newer')).toMatch(/^done: Routes: a\.test\/admin\n.*requestWaitSeconds=60/s);
  await skep('brain', 'settings', 'requestWaitSeconds=60');
  expect(await skep('debug', 'newer')).not.toContain('Settings');
});

test('an LRP with sidecars blocks the rollback', async () => {
  const lrp = buildDesired({ guid: 'api', sidecars: sidecarsSchema.parse([{ name: 'vpn', image: 'vpn' }]) });
  await api.seed({ puts: [put(desiredKey(lrp.guid), lrp)] });
  expect(await rollBack('0.2.0')).toMatch(/^failed: .*Services: api\n.*skep rm NAME.*--anyway/s);
});

test('a schedule blocks the rollback until the suggested command removes it', async () => {
  expect(await skep('schedule', 'add', 'night', 'daily', 'box:1', '--', 'true')).toMatch(/^done/);
  expect(await rollBack('0.2.0')).toMatch(/^failed: .*Schedules: night\n.*skep schedule rm NAME/s);
  await skep('schedule', 'rm', 'night', '--yes');
  expect(await skep('debug', 'newer')).toBe('done: ');
});

test('lists other record kinds by key', async () => {
  const place = { address: '10.9.0.1', range: '10.9.0.0/16' };
  const host = meshHostSchema.parse({ v: 1, name: 'h1', publicKey: `${'A'.repeat(43)}=`, ...place });
  await api.seed({ puts: [put(keyOf('meshHost', host), host)] });
  expect(await rollBack('0.2.0')).toMatch(/^failed: .*Other records: \S*mesh\/h1\n/s);
});
