/** Tests what the runtime reports about a real single-node Swarm in a dedicated Docker daemon. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { connectEngine, findEngine } from '../../src/agent/docker/engine.ts';
import { besideSwarm } from '../../src/agent/docker/swarm-share.ts';
import { silentLog } from '../../src/base/log.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import { ownEngine } from '../kit/cells/own-engine.ts';
import { run, testImage } from '../kit/e2e-cluster.ts';
import { noNamespaces } from '../kit/networking/namespaces.ts';
import { because } from '../kit/skips.ts';
import { eventually } from '../kit/wait.ts';

test.skipIf(because(noNamespaces()))(
  "reports Swarm's memory and ports until the host leaves the Swarm",
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'skep-swarm-'));
    const engine = await ownEngine(folder);
    const attempt = (line: string) =>
      run('docker', ['-H', engine.host, ...line.split(' ')], { deadlineMs: 120_000 });
    onTestFinished(async () => {
      await attempt('swarm leave --force');
      await engine.close();
      rmSync(folder, { recursive: true, force: true });
    }, 180_000);
    const docker = async (line: string) => expect(await attempt(line)).toMatchObject({ code: 0 });
    const service = (flags: string) =>
      docker(`service create -d --no-resolve-image --stop-grace-period 0s ${flags} ${testImage} sleep 999`);
    const runtime = besideSwarm(
      connectEngine({ address: findEngine(engine.host), clock: systemClock, log: silentLog }),
    );
    const how = { signal: new AbortController().signal };
    const swarm = async () => (await runtime.info(how)).swarm;
    expect([await swarm(), await runtime.swarmPorts(how)]).toEqual([undefined, []]);

    await docker('swarm init --advertise-addr 127.0.0.1 --listen-addr 127.0.0.1');
    await service('--name db --reserve-memory 128m --limit-memory 1g');
    await service('--name web --limit-memory 256m -p mode=host,published=8080,target=80');
    await service('--name free');
    await service('--name dns --replicas 0 -p 5353:53/udp');
    await eventually('the reservation, the limit and the use count', async () => {
      expect(await engine.running()).toHaveLength(3);
      expect(await swarm()).toEqual({ memoryMb: 128 + 256 + 64 });
    });
    const ports = async () =>
      new Set((await runtime.swarmPorts(how)).map((one) => `${one.service} ${one.port}/${one.protocol}`));
    expect(await ports()).toEqual(new Set(['web 8080/tcp', 'dns 5353/udp']));

    await docker('service scale -d web=0');
    await eventually('a stopped service takes nothing', async () => {
      expect([await swarm(), await ports()]).toEqual([{ memoryMb: 192 }, new Set(['dns 5353/udp'])]);
    });
    await docker('swarm leave --force');
    expect(await swarm()).toBeUndefined();
  },
  600_000,
);
