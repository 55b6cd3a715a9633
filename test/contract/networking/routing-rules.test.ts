/** Tests the routing rules that keep containers isolated after a firewall flush, in a network namespace. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Check } from '../../../src/api/status/doctor-shapes.ts';
import type { Kernel } from '../../../src/router/kernel-port.ts';
import { kernelThere } from '../../kit/networking/kernel-there.ts';
import { Namespace, noNamespaces } from '../../kit/networking/namespaces.ts';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';

const range = '198.19.0.0/16';
const stop = new AbortController();
const { signal } = stop;

describe.skipIf(because(noNamespaces()))('the routing rules', () => {
  let folder: string;
  let space: Namespace;
  let kernel: Kernel;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'skep-routing-'));
    space = await Namespace.open();
    kernel = kernelThere(space, folder);
    await kernel.load('add table ip skep\nadd chain ip skep loaded\n', { signal });
    await kernel.prepare(range, { signal });
  });
  afterAll(() => {
    stop.abort();
    space.close();
    rmSync(folder, { recursive: true });
  });

  async function doctor(): Promise<Check | undefined> {
    const program = join(import.meta.dirname, '../../kit/networking/network-probe-program.ts');
    const checks = JSON.parse(await space.sh(`'${process.execPath}' '${program}'`)) as readonly Check[];
    return checks.find(({ id }) => id === 'network.rules');
  }

  test('use the protocol that systemd-networkd leaves alone, and are not duplicated', async () => {
    await kernel.prepare(range, { signal });
    expect((await space.sh(`ip -details rule show to ${range}`)).trim().split('\n')).toEqual([
      expect.stringMatching(/^90:.* proto kernel/),
      expect.stringMatching(/^91:.* proto kernel/),
    ]);
  });

  test.each([90, 91])(
    'are reported missing by the agent and the doctor when rule %i is deleted',
    async (number) => {
      await space.sh(`ip rule del pref ${number}`);
      expect(await kernel.hasRules(false, { signal })).toBe(false);
      expect(await doctor()).toMatchObject({ verdict: 'bad', remedy: expect.stringContaining('skep-rules') });
      await kernel.prepare(range, { signal });
      expect(await kernel.hasRules(false, { signal })).toBe(true);
    },
  );

  test('wake the agent when one is deleted', async () => {
    let isHeard = false;
    void kernel.watch({ rules: () => (isHeard = true), links: () => undefined }, { signal });
    // Retry, because there is no way to tell when `ip monitor` starts listening.
    await eventually('the deletion is heard', async () => {
      await kernel.prepare(range, { signal });
      await space.sh('ip rule del pref 91');
      expect(isHeard).toBe(true);
    });
  });

  test('are removed together with those of an older release', async () => {
    await space.sh(`ip rule add pref 90 iif lo to ${range} lookup main || true`);
    await kernel.prepare(range, { signal });
    expect(await doctor()).toMatchObject({ verdict: 'ok' });
    await space.sh(`sh '${join(import.meta.dirname, '../../../packaging/network.sh')}' '${folder}' remove`);
    expect(await space.sh('ip rule')).not.toContain(range);
  });
});
