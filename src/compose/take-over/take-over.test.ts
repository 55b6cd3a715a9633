import { expect, test } from 'vitest';
import { specOf, translated } from '../../../test/kit/applications/compose-apps.ts';
import { readingOf, readTexts } from '../../../test/kit/applications/compose-files.ts';
import { oldContainer, oldService, oldTask } from '../../../test/kit/applications/old-swarm.ts';
import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import type { CellId } from '../../model/ids.ts';
import { newVolume } from '../../model/volume.ts';
import type { Container, SwarmService } from '../import/engine.ts';
import { runningImages } from './images.ts';
import { findOld, type Old, restartedSpec, stoppedSpec, withJoiners } from './old.ts';
import { turnOf, withOrder, withoutPorts } from './order.ts';
import {
  refuseMovedVolumes,
  refuseTakeOver,
  refuseUnseenData,
  type TakeOverFacts,
  takeOverLines,
  wayBack,
} from './review.ts';

const file = `
services:
  db: {image: db, volumes: ["data:/data"]}
  web: {image: web, expose: [80], x-skep: {routes: [shop.test]}}
  worker: {image: worker, environment: {URL: "sql://db/x"}}
  agent: {image: agent, deploy: {mode: global}}
  api: {image: api, ports: ["8080:80", "9090:90"]}
  files: {image: files, volumes: ["/srv/files:/files"]}
volumes: {data: }`;
const spec = specOf(translated(file));
const { project } = readingOf(readTexts(file));
const cellId = 'a' as CellId;

const db = oldService('db', { Mounts: [{ Type: 'volume', Source: 'shop_data', Target: '/data' }] });
const files = oldService('files', { Mounts: [{ Type: 'bind', Source: '/srv/files', Target: '/files' }] });
const all = [
  db,
  files,
  oldService('web', {}, { Mode: { Replicated: { Replicas: 3 } } }),
  oldService('agent', {}, { Mode: { Global: {} } }),
  oldService(
    'api',
    {},
    { EndpointSpec: { Ports: [{ TargetPort: 80, PublishedPort: 8080, PublishMode: 'ingress' }] } },
  ),
  oldService('traefik'),
];

function fixtureOf(
  services: readonly SwarmService[],
  containers: readonly Container[] = [],
  node: string | null = 'n',
): TakeOverFacts {
  const tasks = node === null ? [] : services.map((one) => oldTask(one, node));
  const engine = { services, tasks, nodes: [], containers, hostname: 'here' };
  const found = findOld(
    engine,
    project,
    spec.services.map(({ name }) => name),
  );
  const survey = { cells: [{ cellId, hostname: 'here', nodeId: 'n', volumes: [] }], silent: [] };
  return {
    spec,
    engine,
    ...found,
    survey,
    edgeHosts: [],
    volumes: [],
    empty: [],
    deletesData: false,
    since: 1_000,
  };
}

const turns = ({ own }: TakeOverFacts) => Object.fromEntries(own.map((old) => [old.key, turnOf(spec, old)]));
const stopped = (old: Old) => ({ ...(old.service as SwarmService), Spec: stoppedSpec(old) ?? expect.fail() });

test('assigns each old service a stop phase, and makes new services wait for their data', () => {
  const fixture = fixtureOf(all);
  expect(turns(fixture)).toEqual({ db: 'volume', files: 'first', web: 'last', agent: 'last', api: 'port' });
  expect(turns(fixtureOf([db], [], null))).toEqual({ db: 'first' });
  const needs = withOrder(spec, project, fixture.own).services.flatMap(({ name, dependsOn }) =>
    dependsOn.map(({ service }) => `${name}>${service}`),
  );
  expect(needs.sort()).toEqual(['web>db', 'web>files', 'worker>db']);
  expect(withoutPorts(spec, fixture.own).services.find(({ name }) => name === 'api')?.lrp).toMatchObject({
    service: { publish: [{ hostPort: 9090 }] },
    expose: [{ port: 80 }],
  });
  expect(takeOverLines(fixture)).toContain('  shop_traefik keeps running because it is not being migrated');
});

test('a stopped service keeps its rollback settings, and a database returns to its node', () => {
  const before = fixtureOf(all);
  const after = fixtureOf(before.own.map(stopped), [], null);
  expect(after.own.filter((old) => old.isUp || stoppedSpec(old))).toEqual([]);
  expect(wayBack(after)).toEqual(wayBack(before));
  expect(
    wayBack(after)
      .join('\n')
      .replace(/(timeout 60 )?docker service update --\w+ /g, ''),
  ).toBe(
    '--replicas 3 shop_web\n--constraint-rm node.labels.skep.stopped==true shop_agent\nskep down shop --yes && --replicas 1 shop_db && --replicas 1 shop_files && --replicas 1 --publish-add published=8080,target=80 shop_api',
  );
  const back = after.own.map(({ service }) => restartedSpec((service as SwarmService).Spec));
  expect(back.map((one) => one?.Mode)).toEqual(before.own.map(({ service }) => service?.Spec.Mode));
  expect(back.flatMap((one) => one?.TaskTemplate.Placement?.Constraints)).toEqual(['node.id==n']);
  expect(back.flatMap((one) => one?.EndpointSpec?.Ports)).toMatchObject([{ PublishedPort: 8080 }]);
});

test('does not restart a container that exited before the migration', () => {
  const ended = (ms: number) => ({ State: { Running: false, FinishedAt: new Date(ms).toISOString() } });
  const fixture = fixtureOf([], [oldContainer('web', ended(2_000)), oldContainer('worker', ended(5))]);
  expect(wayBack(fixture)).toEqual(['docker start shop-web-1', 'skep down shop --yes']);
});

test('rejects a takeover that would leave data behind or allow two writers', () => {
  const plan = (more: object = {}) => ({ services: [], volumes: [], ...more }) as unknown as ApplicationPlan;
  const refusing = (fixture: TakeOverFacts, more?: object) => () => refuseTakeOver(fixture, plan(more));
  expect(refusing(fixtureOf(all))).not.toThrow();
  expect(() => refuseUnseenData(fixtureOf([db], [], 'far'))).toThrow('shop_data on far');
  const Mounts = [{ Type: 'volume', Name: 'f00d', Destination: '/up', RW: true }];
  const unnamed = fixtureOf([], [oldContainer('web', { Mounts })]);
  expect(refusing(unnamed)).toThrow('stores /up in the Docker volume f00d');
  expect(refusing({ ...unnamed, deletesData: true })).not.toThrow();
  expect(refusing(fixtureOf([], [oldContainer('web', { HostConfig: { AutoRemove: true } })]))).toThrow(
    '--rm',
  );
  const services = [{ name: 'files', unplaced: [], moves: [{ to: 'b' }] }];
  expect(refusing(fixtureOf([files]), { services })).toThrow('its replacement would run on b');
  const volume = { ...newVolume({ domain: 'shop', name: 'data' }, 0, () => 'x'), isNew: false };
  expect(refusing({ ...fixtureOf([db]), volumes: [volume] })).toThrow('shop/data contains different data');
  const Ports = [{ TargetPort: 80, PublishedPort: 80, PublishMode: 'host' }];
  const behindProxy = fixtureOf([oldService('traefik', {}, { EndpointSpec: { Ports } })]);
  expect(refusing(behindProxy)).toThrow('accepts traffic on a, where Skep does not serve routes');
  expect(refusing({ ...behindProxy, edgeHosts: ['a'] })).not.toThrow();
  const set = { id: 's', volumeId: 'v', domain: 'shop', name: 'data' };
  const volumes = [{ name: 'shop_data', isPlain: true, isAwaited: false, set, users: [{ name: 'backup' }] }];
  const survey = { cells: [{ cellId, hostname: 'here', nodeId: 'n', volumes }], silent: [] };
  expect(refusing({ ...fixtureOf([db]), survey })).toThrow('backup is using Docker volume');
});

test("a container that shares another's network stops with it and starts after it", () => {
  const ports = { '80/tcp': [{ HostPort: '8080' }] };
  const fixture = fixtureOf(
    [],
    [
      oldContainer('worker', { Id: 'w', HostConfig: { NetworkMode: 'container:a' } }),
      oldContainer('api', { Id: 'a', HostConfig: { PortBindings: ports } }),
      oldContainer('web'),
    ],
  );
  const api = fixture.own.filter(({ key }) => key === 'api');
  expect(withJoiners(api, fixture.own).map(({ key }) => key)).toEqual(['api', 'worker']);
  expect(wayBack(fixture)).toEqual([
    'docker start shop-web-1',
    'skep down shop --yes && docker start shop-api-1 && docker start shop-worker-1',
  ]);
});

test('a migration pins the running image and rejects a file with a different one', () => {
  const imagesOf = (...args: Parameters<typeof fixtureOf>) => runningImages(spec, fixtureOf(...args).own);
  const container = (Image: string, id = 'sha256:1') => oldContainer('db', { Image: id, Config: { Image } });
  const digest = `sha256:${'a'.repeat(64)}`;

  expect(imagesOf([], [container('docker.io/library/db:latest')])).toMatchObject([
    { id: 'sha256:1', isInRegistry: false },
  ]);
  expect(imagesOf([oldService('db', { Image: `db:latest@${digest}` })])).toMatchObject([
    { id: digest, isInRegistry: true },
  ]);
  expect(imagesOf([oldService('db', { Image: 'db:latest' })])).toEqual([]);
  expect(() => imagesOf([], [container('db:15')])).toThrow('uses image db:15');
  expect(() => imagesOf([], [container('db'), container('db', 'sha256:2')])).toThrow('different versions');
});

test('a second migration names the volumes that an earlier one left on another host', () => {
  const migrating = (home: string) => () => {
    const volumes = [newVolume({ domain: 'shop', name: 'data', home: home as CellId }, 0, () => 'x')];
    refuseMovedVolumes(
      { ...fixtureOf([db]), volumes, hosted: { host: cellId, copies: [], deployed: [] } },
      [],
    );
  };
  expect(migrating('a')).not.toThrow();
  expect(migrating('b')).toThrow('left shop/data on another host');
});
