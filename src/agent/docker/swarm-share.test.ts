/** Covers what a single-node Swarm cannot: a worker, a manager without quorum, and a host without Swarm. */
import { expect, test } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { silentLog } from '../../base/log.ts';
import type { Engine } from './engine.ts';
import { besideSwarm } from './swarm-share.ts';

const how = { signal: new AbortController().signal };

function engineWith(Swarm: object) {
  const asked: string[] = [];
  const answers: Record<string, unknown> = {
    '/info': { Swarm },
    '/version': {},
    '/containers/json': [{ Id: 'c', Labels: { 'com.docker.swarm.task.id': 't' } }],
    '/containers/c/json': { HostConfig: { Memory: 2 ** 28 } },
    '/networks': [{ Id: 'b' }, { Id: 'i', Ingress: true }],
    '/networks/i': { Services: { '': { Ports: null }, web: { Ports: ['Target: 80, Publish: 8080'] } } },
  };
  const getJson = async (_call: unknown, path: string) => {
    asked.push(path);
    return answers[path.replace(/\?.*/, '')] ?? Promise.reject(new Error('no quorum'));
  };
  return {
    asked,
    answers,
    ...besideSwarm({ clock: virtualClock(), log: silentLog, getJson } as unknown as Engine),
  };
}

test('makes no extra calls on a host without Swarm', async () => {
  const { asked, info, swarmPorts } = engineWith({ LocalNodeState: 'inactive' });
  expect([(await info(how)).swarm, await swarmPorts(how)]).toEqual([undefined, []]);
  expect(asked).toEqual(['/info', '/version']);
});

test('a worker sums memory limits and finds the ingress ports', async () => {
  const { info, swarmPorts } = engineWith({ LocalNodeState: 'active' });
  expect((await info(how)).swarm).toEqual({ memoryMb: 256 });
  expect(await swarmPorts(how)).toEqual([{ port: 8080, protocol: 'tcp', service: 'web' }]);
});

test('a manager without quorum still sums memory limits and responds', async () => {
  const { info, swarmPorts } = engineWith({ LocalNodeState: 'active', ControlAvailable: true });
  expect([(await info(how)).swarm, await swarmPorts(how)]).toEqual([{ memoryMb: 256 }, []]);
});

test('a manager whose Swarm has lost its leader is not mistaken for a dead engine', async () => {
  const { answers, info } = engineWith({ LocalNodeState: 'active', ControlAvailable: true });
  const before = await info(how);
  delete answers['/info'];
  expect(await info(how)).toEqual(before);
  delete answers['/containers/json'];
  await expect(info(how)).rejects.toThrow('no quorum');
});

test('a worker whose /info fails is treated as a dead engine', async () => {
  const { answers, info } = engineWith({ LocalNodeState: 'active' });
  await info(how);
  delete answers['/info'];
  await expect(info(how)).rejects.toThrow('no quorum');
});
