import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { buildContainerSpec } from '../../../test/kit/cells/container-spec.ts';
import { breakSync } from '../../../test/kit/install/broken-sync.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { silentLog } from '../../base/log.ts';
import { dockerRuntime } from './docker-runtime.ts';

test('creates no container until the files copied from the image to its volume are synced', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'skep-fill-'));
  const created: string[] = [];
  const engine = createServer(({ method, url = '' }, response) => {
    if (method === 'POST') {
      created.push(url);
      for (let one = 0; one < 100; one++) writeFileSync(join(folder, `${one}`), '');
    }
    response.end('{"Id":"abc"}');
  });
  onTestFinished(() => {
    engine.close().closeAllConnections();
    rmSync(folder, { recursive: true });
  });
  await once(engine.listen(join(folder, 'engine.sock')), 'listening');
  breakSync();
  const runtime = dockerRuntime({
    dockerHost: `unix://${folder}/engine.sock`,
    clock: virtualClock(),
    log: silentLog,
  });
  const spec = buildContainerSpec({
    identity: { clusterId: 'c', cellId: 'a', kind: 'lrp', guid: 'web', index: 0, instanceGuid: 'i' },
    image: 'app',
    args: [],
    mounts: [{ kind: 'folder', source: folder, target: '/seed', isReadOnly: false, isFilled: true }],
  });
  await expect(runtime.create(spec, new AbortController())).rejects.toThrow(
    `-f ${folder}: Input/output error`,
  );
  expect(created).toEqual([expect.stringContaining('skep-fill-')]);
});
