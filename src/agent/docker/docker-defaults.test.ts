/** Tests how Compose file keys map to the engine's create options. */
import { expect, test } from 'vitest';
import { specOf, translated } from '../../../test/kit/applications/compose-apps.ts';
import type { Allowed } from '../../model/container-rights.ts';
import { desireLrp } from '../../model/desired-lrp.ts';
import { withoutDockerDefaults } from '../../model/docker-defaults.ts';
import type { CellId } from '../../model/ids.ts';
import { lrpSpec } from '../core/container-spec.ts';
import { withDockerRights } from '../core/docker-rights.ts';
import { createOptions } from './container-spec.ts';

const owner = { clusterId: 'c', cellId: 'a' as CellId, address: '127.0.0.1' };
const usual: Allowed = { allowPrivileged: false, allowDockerRights: true };

function created(
  keys: string,
  { allowed = usual, isBound = true, isOfFile = true, name = 'docker 20' } = {},
) {
  const file = specOf(translated(`services: {web: {image: web, ${keys}}}`));
  const [service] = (isOfFile ? file : withoutDockerDefaults(file)).services;
  const spec = lrpSpec(owner, desireLrp(service!.lrp, 0, 'e'), { index: 2, instanceGuid: 'abc' }, []);
  const place = {
    network: 'n',
    address: '10.0.0.2',
    resolvConf: '/r',
    mac: isBound ? '02:00:00:00:00:01' : undefined,
  };
  return createOptions(withDockerRights({ ...spec, place }, allowed), { name, cpus: 1, canLimitDisk: false });
}

const all = ['AUDIT_WRITE', 'MKNOD', 'NET_RAW'];
const closed = ['no-new-privileges'];
const listing = { ...usual, allowCapabilities: ['NET_RAW'] };

test.each<[string, Parameters<typeof created>[1], string[], string[] | undefined]>([
  ['', {}, all, undefined],
  ['', { name: 'podman 4.3.1' }, all, undefined],
  ['', { isBound: false }, ['AUDIT_WRITE', 'MKNOD'], undefined],
  ['', { isBound: false, allowed: listing }, ['AUDIT_WRITE', 'MKNOD'], undefined],
  ['cap_add: [NET_RAW]', { isBound: false }, ['AUDIT_WRITE', 'MKNOD'], undefined],
  ['cap_add: [NET_RAW]', { isBound: false, allowed: listing }, all, undefined],
  ['cap_drop: [MKNOD]', {}, ['AUDIT_WRITE', 'NET_RAW'], undefined],
  ['cap_drop: [ALL], cap_add: [NET_RAW]', {}, ['NET_RAW'], undefined],
  ['security_opt: ["no-new-privileges:true"]', {}, all, closed],
  ['security_opt: [no-new-privileges]', {}, all, closed],
  ['', { allowed: { allowPrivileged: false } }, [], closed],
  ['', { isOfFile: false }, [], closed],
])('"%s" with %j gets capabilities %j and security options %j', (keys, where, capabilities, options) => {
  const { CapAdd, SecurityOpt } = created(keys, where).HostConfig!;
  expect(all.filter((name) => (CapAdd as string[]).includes(name))).toEqual(capabilities);
  expect(SecurityOpt).toEqual(options);
});

test('opens stdin only with stdin_open or for skep run', () => {
  const inputs = [created(''), created('stdin_open: true'), created('', { isOfFile: false })];
  expect(inputs.map(({ OpenStdin }) => OpenStdin)).toEqual([false, true, true]);
});

test.each([
  ['mem_limit: 100m', 200 * 2 ** 20],
  ['mem_limit: 100m, memswap_limit: 100m', 100 * 2 ** 20],
  ['deploy: {resources: {limits: {memory: 100m}}}, memswap_limit: 1g', 2 ** 30],
  ['mem_limit: 100m, memswap_limit: -1', -1],
  ['memswap_limit: -1', undefined],
])('%s allows %s bytes of memory and swap', (keys, bytes) => {
  expect(created(keys).HostConfig?.MemorySwap).toBe(bytes);
});

test("a variable without a value unsets the image's value, and an INSTANCE_INDEX from the file is kept", () => {
  const keys = 'environment: [FROM_IMAGE, INSTANCE_INDEX=mine]';
  expect(created(keys).Env).toEqual(
    expect.arrayContaining(['FROM_IMAGE', 'INSTANCE_INDEX=mine', 'INSTANCE_GUID=abc']),
  );
  expect(created(keys, { name: 'podman 4.3.1' }).Env).toContain('FROM_IMAGE=');
  expect(created(keys, { isOfFile: false }).Env).toContain('INSTANCE_INDEX=2');
});
