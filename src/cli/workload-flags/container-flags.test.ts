/** Tests container options from the command line through to the stored record. */

import { expect, test } from 'vitest';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { lrpSpec } from '../../agent/core/container-spec.ts';
import { identityOf, labelsOf } from '../../agent/docker/container-view.ts';
import type { DesiredLrp, DesiredLrpInput } from '../../model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { knownNetworks } from '../../store/core/networks.ts';

const fixture = cliFixture();
const skep = (line: string) => fixture.skep(line.split(/\s+/));
const web = () => fixture.api.replica.state.desired.get('web' as ProcessGuid)?.value as DesiredLrp;

test('each option is stored, shown in the diff and removed by --no-…', async () => {
  const flags = `--cap-add cap_net_admin --cap-drop all --read-only --init --tty --stop-signal rtmin+3 --ulimit core=5:-1
    --sysctl net.core.somaxconn=9 --shm-size 268435456 --hostname a.b --tmpfs /tmp/:size=1m,exec --gpu 2 --device tun
    --add-host mail:host-gateway --network proxy`;
  expect(await skep(`run web app -d -n 0 ${flags}`)).toMatchObject({ code: 0 });
  expect(web()).toMatchObject({
    capAdd: ['NET_ADMIN'],
    stopSignal: 'SIGRTMIN+3',
    ulimits: [{ name: 'core', soft: 5, hard: -1 }],
    shmMb: 256,
    tmpfs: [{ path: '/tmp', options: 'size=1m,exec' }],
    extraHosts: [{ name: 'mail', address: 'host-gateway' }],
    networks: [{ name: 'proxy' }],
    gpus: 2,
    devices: ['tun'],
  });
  const resets = [...flags.matchAll(/--(\S+)/g)].map(([, name]) => `--no-${name}`);
  const { err } = await skep(`update web -y -d ${resets.join(' ')}`);
  expect(err.match(/→ (no|\w+ default|container ID)/g)).toHaveLength(resets.length);
  for (const field of [
    'capAdd',
    'stopSignal',
    'ulimits',
    'shmMb',
    'tmpfs',
    'extraHosts',
    'networks',
    'gpus',
    'devices',
  ])
    expect(web()).not.toHaveProperty(field);
});

test.each([
  ['--cap-add NET_ADMN', '(got "NET_ADMN")'],
  ['--stop-signal 99', 'must be a signal'],
  ['--ulimit nofile', 'NAME=SOFT[:HARD]'],
  ['--ulimit nofile=-1', 'use a number'],
  ['--ulimit nofile=9:1', 'must not exceed'],
  ['--ulimit core=0 --ulimit core=1', 'duplicate limits'],
  ['--sysctl vm.max_map_count=1', 'Set other sysctls on the host'],
  ['--shm-size 64', 'with a unit'],
  ['--hostname a/b', 'must be a host'],
  ['--tmpfs /a/..', 'must be a directory'],
  ['--tmpfs /a:bind', 'must be a list of options'],
  ['--add-host mail', 'NAME=ADDRESS'],
  ['--add-host mail=there', 'not an IP address'],
  ['--network host', 'networkMode'],
  ['--network a/b', 'may only contain'],
  ['--constraint node.role==boss', 'manager or worker'],
  ['--constraint node.labels.disk=ssd', '== or !='],
  ['--gpu all', 'from 1 to 64'],
  ['--device /dev/ttyUSB0', 'cell.devices'],
])('rejects %s', async (flag, said) => {
  const { code, err } = await skep(`run web app -d ${flag}`);
  expect(code).toBe(2);
  expect(err).toContain(flag.split(' ')[0]);
  expect(err).toContain(said);
});

test('lists networks declared in the settings or used by a service', async () => {
  expect((await skep('settings networks=proxy,mail')).out).toMatch(/networks +proxy,mail/);
  expect(knownNetworks(fixture.api.replica.state)).toEqual(['mail', 'proxy']);
  await skep('run web app -d -n 0 --network own');
  expect((await skep('settings networks=')).out).toMatch(/networks +none/);
  expect(knownNetworks(fixture.api.replica.state)).toEqual(['own']);
});

test.each<[Partial<DesiredLrpInput>, string]>([
  [{ networkMode: 'none', ports: [80] }, 'cannot have ports'],
  [{ networkMode: 'host', service: { egress: [] } }, 'cannot restrict'],
  [{ networkMode: 'host', fixedPorts: [{ containerPort: 80, hostPort: 81 }] }, 'cannot map port 80 to 81'],
  [{ service: { dnsrr: true } }, 'an IP address for each instance'],
])('rejects the conflicting fields %j', async (fields, said) => {
  const { client, signal } = fixture.api;
  const body = { guid: 'web', image: 'app', ...fields };
  await expect(client.call('desireLrp', { body }, { signal })).rejects.toThrow(said);
});

test('rejects a task whose result file is on a tmpfs', async () => {
  expect((await skep('task run job app -d --tmpfs /out --result-file /out/a')).err).toContain(
    'would be lost',
  );
});

test('stores log rate limits in container labels', async () => {
  const limitOf = () => {
    const owner = { clusterId: 'c', cellId: 'a' as CellId, address: '127.0.0.1' };
    const { identity } = lrpSpec(owner, web(), { index: 0, instanceGuid: 'i' }, []);
    return identityOf(labelsOf(identity))?.logLimit;
  };
  expect((await skep('run web busybox -d --log-bytes much')).err).toContain('is not a size up to 1G');
  await skep('run web busybox -d --log-lines 0 --log-bytes 1.5K');
  expect(limitOf()).toEqual({ lines: 0, bytes: 1_536 });
  await skep('update web -y -d --no-log-lines');
  expect(limitOf()).toEqual({ bytes: 1_536 });
});
