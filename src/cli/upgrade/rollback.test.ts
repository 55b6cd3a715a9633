/** A rollback to a release that cannot read all records. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type ApiServer, startApiServer } from '../../../test/kit/api-server.ts';
import { buildDesired } from '../../../test/kit/builders.ts';
import { runCli } from '../../../test/kit/cli/cli-run.ts';
import { cellSpecSchema } from '../../model/cell-spec.ts';
import type { CellId } from '../../model/ids.ts';
import { put } from '../../server/write.ts';
import { cellSpecKey, desiredKey } from '../../store/core/keys.ts';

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
  const publish = [{ hostPort: 8080, containerPort: 80, protocol: 'tcp', mode: 'local' } as const];
  const lrps = [buildDesired({ guid: 'shop_web', service: { publish } }), buildDesired({ guid: 'plain' })];
  const pendingDrain = { at: 0, by: 'ann', reason: '', anyway: false, alongside: [], moves: [] };
  return api.seed({
    puts: [
      ...lrps.map((lrp) => put(desiredKey(lrp.guid), lrp)),
      put(cellSpecKey('h1' as CellId), cellSpecSchema.parse({ v: 1, cellId: 'h1', pendingDrain })),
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
  expect(await rollBack('0.6.0')).toMatch(
    /^failed: .*Services: shop_web\n.*Other records: \S*h1\/spec\n.*cannot read 2 records.*--anyway/s,
  );
});

test('proceeds with --force or when the previous release can read all records', async () => {
  const goesOn = 'the cluster has no leader';
  expect(await skep('schedule', 'add', 'night', 'daily', 'box:1', '--', 'true')).toMatch(/^done/);
  expect(await rollBack('0.6.0')).toContain(goesOn);

  await seedNewer();
  expect(await rollBack('0.6.0', '--force')).toMatch(new RegExp(`shop_web.*${goesOn}`, 's'));
});

test('skep debug newer lists only records that the previous release cannot read', async () => {
  expect(await skep('debug', 'newer')).toBe('done: ');
  await seedNewer();
  expect(await skep('debug', 'newer')).toMatch(/^done: Services: shop_web\n/);
});
