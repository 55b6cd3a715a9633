/** Two public hosts, and two that are 60 ms away behind NAT. h1 is the only server. */
import { afterAll, expect, onTestFailed } from 'vitest';
import { longTest } from '../../kit/long-run.ts';
import { meshHosts, meshRig } from '../../kit/mesh-hosts.ts';
import { eventually } from '../../kit/wait.ts';

const rig = meshRig();
afterAll(() => rig.run(['down']));

longTest(
  'hosts behind NAT use a relay, fail over to another and switch to a direct path when possible',
  async () => {
    const hosts = ['h1', 'h2', 'h3', 'h4'];
    const net = await meshHosts(rig, { count: 4, hosts, endpoints: ['h1', 'h2'], internet: true });
    onTestFailed(async () => void process.stderr.write(await net.logs()));
    const untilPath = async (relay?: string): Promise<void> => {
      const began = Date.now();
      await eventually(`the path goes through ${relay ?? 'no relay'}`, async () => {
        expect([await net.nextHop('h3', 'h4'), await net.nextHop('h4', 'h3')]).toEqual([
          relay ?? 'h4',
          relay ?? 'h3',
        ]);
      });
      await net.untilReaches('h3', 'h4');
      process.stderr.write(`through ${relay ?? 'no relay'} after ${Date.now() - began} ms\n`);
    };
    await untilPath('h1');

    // The relay is also the only server, so the two hosts must fail over on their own.
    await rig.run(['kill', 'h1']);
    await untilPath('h2');
    await rig.run(['start', 'h1']);
    await net.settled();
    await untilPath('h2');

    // Paths keep working without an agent. The relay must not respond on behalf of a dead host.
    const dead = await net.addressOf('h4');
    await net.signalAgent('h3', 'KILL');
    expect(await net.reaches('h3', dead)).toBe(true);
    await rig.run(['kill', 'h4']);
    expect(await net.reaches('h3', dead)).toBe(false);
    await rig.run(['start', 'h4']);
    await net.untilReaches('h3', 'h4');

    for (const host of ['h3', 'h4']) await rig.run(['line', host, 'nat']);
    await untilPath();
  },
  600_000,
);
