import { expect, test } from 'vitest';
import { rightsOf } from '../../../model/container-rights.ts';
import { desiredLrpSpecSchema } from '../../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../../model/ids.ts';
import { copyOf } from './copy-of.ts';

function copied(fields: object, later: object = {}) {
  const lacks: string[] = [];
  const real = desiredLrpSpecSchema.parse({ guid: 'shop_db', domain: 'shop', image: 'db:1', ...fields });
  const copy = copyOf(
    { ...real, ...later },
    {
      guid: 'copy_db' as ProcessGuid,
      domain: 'copy',
      instances: 1,
      aliases: ['db.shop.skep.internal'],
      hasDriver: (volume) => volume === 'nfs',
      lacks: (what) => void lacks.push(what),
    },
  );
  return { copy: desiredLrpSpecSchema.parse(JSON.parse(JSON.stringify(copy))), lacks };
}

const plain = copied({}).copy;
const upload = { kind: 'upload', from: '/a', to: 'https://files.test/a' };

test.each<[string, unknown]>([
  ['privileged', true],
  ['capAdd', ['NET_ADMIN']],
  ['sysctls', [{ name: 'net.ipv4.ip_forward', value: '1' }]],
  ['ulimits', [{ name: 'memlock', soft: -1, hard: -1 }]],
  ['securityOpt', ['seccomp=unconfined']],
  ['pidMode', 'host'],
  ['networkMode', 'host'],
  ['networks', [{ name: 'proxy' }]],
  ['dns', ['192.0.2.53']],
  ['logging', { driver: 'syslog' }],
  ['labels', { 'traefik.enable': 'true' }],
  ['gpus', 1],
  ['devices', ['zigbee']],
  ['routes', { http: 'shop.test' }],
  ['watchImage', {}],
  ['autoscale', { min: 1, max: 3, cpuPercent: 50 }],
  ['everyCell', true],
  ['priority', 900],
  ['placement', { sameCellAs: 'shop_web', notWith: ['shop_cache'], sticky: true }],
  ['service', { mayReach: ['billing'], egress: [{ protocol: 'all', destinations: ['0.0.0.0/0'] }] }],
  ['setup', { kind: 'try', action: { kind: 'serial', actions: [upload] } }],
])('strips %s from the copy', (field, value) => {
  expect(copied({ [field]: value }).copy).toEqual(plain);
});

test('omits unknown fields, including in sidecars and mounts', () => {
  const { copy } = copied({ sidecars: [{ name: 'vpn', image: 'vpn' }] });
  const sidecars = copy.sidecars?.map((one) => ({ ...one, tunnel: true }));
  const mounts = [{ kind: 'volume', volume: 'data', path: '/data' }];
  expect(copied({}, { tunnel: true, sidecars, mounts: [{ ...mounts[0], tunnel: true }] }).copy).toEqual({
    ...copy,
    mounts,
  });
});

test("exposes ports only inside the copy, under the real service's names", () => {
  const service = {
    name: 'db',
    aliases: ['pg'],
    publish: [{ hostPort: 53, containerPort: 53, protocol: 'udp' }],
  };
  expect(
    copied({ ports: [80], fixedPorts: [{ containerPort: 80, hostPort: 8080 }], service }).copy,
  ).toMatchObject({
    ports: [],
    fixedPorts: [],
    expose: [
      { port: 80, protocol: 'tcp' },
      { port: 53, protocol: 'udp' },
    ],
  });
  expect(copied({ service }).copy.service).toEqual({
    name: 'db',
    aliases: ['pg', 'db.shop.skep.internal'],
    egress: [],
  });
});

test.each([
  [{ kind: 'host', source: '/srv/www', readOnly: true }, true],
  [{ kind: 'host', source: '/etc/localtime', readOnly: true }, true],
  [{ kind: 'volume', volume: 'data', subpath: 'a' }, true],
  [{ kind: 'host', source: '/srv/www' }, false],
  [{ kind: 'host', source: '/var/run/docker.sock', readOnly: true }, false],
  [{ kind: 'host', source: '/srv/app/app.sock', readOnly: true }, false],
  [{ kind: 'host', source: '/run/postgresql', readOnly: true }, false],
  [{ kind: 'host', source: '/var', readOnly: true }, false],
  [{ kind: 'host', source: '/', readOnly: true }, false],
  [{ kind: 'volume', volume: 'nfs', readOnly: true }, false],
])('keeps only mounts that are safe in a rehearsal: %j (kept: %s)', (mount, stays) => {
  const mounts = [{ ...mount, path: '/here' }];
  const { copy, lacks } = copied({ mounts, sidecars: [{ name: 'side', image: 'side', mounts }] });
  for (const one of [copy, copy.sidecars?.[0]]) expect(one?.mounts).toEqual(stays ? mounts : undefined);
  expect(lacks.join().includes('/here')).toBe(!stays);
});

test('keeps re-added default capabilities and drops extra privileges, including in sidecars', () => {
  const rights = { capDrop: ['ALL'], capAdd: ['CHOWN', 'SYS_ADMIN'] };
  const { copy, lacks } = copied({ ...rights, sidecars: [{ name: 'vpn', image: 'vpn', privileged: true }] });
  expect(copy).toMatchObject({ capDrop: ['ALL'], capAdd: ['CHOWN'] });
  expect(rightsOf(copy)).toEqual([]);
  expect(lacks).toEqual(['the SYS_ADMIN privilege', 'privileges']);
});

test('removes an upload step and keeps the others', () => {
  const run = { kind: 'run', path: 'make' };
  expect(copied({ main: { kind: 'serial', actions: [run, upload] } }).copy.main).toEqual({
    kind: 'serial',
    actions: [run],
  });
});
