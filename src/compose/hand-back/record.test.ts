import { expect, test } from 'vitest';
import { buildService, buildShop } from '../../../test/kit/applications/application-world.ts';
import { applicationSpecSchema } from '../../model/application.ts';
import type { CellId } from '../../model/ids.ts';
import type { Container } from '../import/engine.ts';
import { originalProject } from './record.ts';

const host = 'a' as CellId;
const container = (name: string, fields: Partial<Container> = {}): Container => ({
  Id: `id-${name}`,
  Name: `/${name}`,
  Image: 'sha256:1',
  State: { Running: true },
  Config: {},
  HostConfig: {},
  ...fields,
});
const service = (key: string, fields?: Partial<Container>) => ({ key, containers: [container(key, fields)] });

test("orders containers by Compose's labels, the file and shared networks", () => {
  const spec = applicationSpecSchema.parse(buildShop([buildService('db', {}, { init: 'completed' })]));
  const { containers } = originalProject(host, spec, [
    service('vpn', { HostConfig: { NetworkMode: 'container:id-web' } }),
    service('web', { Config: { Labels: { 'com.docker.compose.depends_on': 'db:service_healthy:false' } } }),
    service('db', { HostConfig: { RestartPolicy: { Name: 'on-failure', MaximumRetryCount: 3 } } }),
    service('init', { State: { Running: false } }),
  ]);
  expect(containers).toMatchObject([
    { name: 'init', shouldRun: false, restart: 'no' },
    { name: 'db', shouldRun: true, restart: 'on-failure', maxRetries: 3 },
    { name: 'web', needsHealthy: ['db'] },
    { name: 'vpn', needsHealthy: [] },
  ]);
});

test('records only the writable mounts that became volumes', () => {
  const web = buildService('web', {
    mounts: [
      { kind: 'volume', volume: 'data.folder', subpath: 'up', path: '/up' },
      { kind: 'volume', volume: 'data.folder', path: '/all', readOnly: true },
      { kind: 'volume', volume: 'cache', each: true, path: '/cache' },
      { kind: 'host', source: '/srv/media', path: '/media' },
    ],
  });
  const Mounts = [
    { Type: 'bind', Source: '/shop/data/up/', Destination: '/up', RW: true },
    { Type: 'bind', Source: '/shop/data', Destination: '/all', RW: false },
    { Type: 'volume', Name: 'abc', Source: '/docker/abc/_data', Destination: '/cache', RW: true },
    { Type: 'bind', Source: '/srv/media', Destination: '/media', RW: true },
  ];
  const spec = applicationSpecSchema.parse(buildShop([web]));
  expect(originalProject(host, spec, [service('web', { Mounts })]).containers[0]?.mounts).toEqual([
    { source: '/shop/data/up', target: '/up', volume: 'data.folder', subpath: 'up' },
    { source: '/docker/abc/_data', target: '/cache', volume: 'cache.0', dockerVolume: 'abc' },
  ]);
});
