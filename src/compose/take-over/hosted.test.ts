import { describe, expect, test } from 'vitest';
import { specOf, translated } from '../../../test/kit/applications/compose-apps.ts';
import { readingOf, readTexts } from '../../../test/kit/applications/compose-files.ts';
import { oldContainer } from '../../../test/kit/applications/old-swarm.ts';
import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import { inspectedProjectSchema } from '../../api/applications/compose-projects.ts';
import { newVolume } from '../../model/volume.ts';
import { restorableWarning } from '../../wording/volumes/backup-text.ts';
import type { Container } from '../import/engine.ts';
import { dueCopies, findCopies, refuseMissingFiles, withCopies, withImageVolumes } from './copies.ts';
import { ipv6Warnings, listDifferences, refuseUnhealthy } from './differences.ts';
import { secondCopyWarnings } from './directories.ts';
import { findOld } from './old.ts';
import { inStopOrder } from './order.ts';

function load(services: string, containers: readonly Container[]) {
  const file = `services: {${services}}\nvolumes: {db: }`;
  const { project } = readingOf(readTexts(file));
  const engine = { services: [], tasks: [], nodes: [], hostname: 'a', containers };
  return {
    project,
    spec: specOf(translated(file)),
    ...findOld(engine, project, Object.keys(project.services)),
  };
}

const bind = (Source: string, Destination: string) => ({ Type: 'bind', Source, Destination, RW: true });
const volume = (Name: string, Destination: string) => ({
  ...bind(`/volumes/${Name[0]}`, Destination),
  Type: 'volume',
  Name,
});

test("ignores a container that has only inherited the project's labels from its image", () => {
  const inherited = { 'com.docker.compose.version': '2.40.3' };
  const { own } = load('web: {image: web}', [
    oldContainer('web', { Config: { Labels: { ...inherited, 'com.docker.compose.oneoff': 'False' } } }),
    oldContainer('web', { Name: '/debug', Config: { Labels: inherited } }),
  ]);
  expect(own).toMatchObject([{ names: ['shop-web-1'] }]);
});

describe('copies', () => {
  test('copies a directory once with its subdirectories, and leaves named volumes to adoption', () => {
    const { spec, own } = load(
      'web: {image: web, volumes: ["./data/up:/up", "db:/db"]}, job: {image: job, volumes: ["./data:/d"]}',
      [
        oldContainer('web', { Mounts: [bind('/srv/data/up', '/up'), volume('shop_db', '/db')] }),
        oldContainer('job', { Mounts: [bind('/srv/data', '/d')] }),
      ],
    );
    expect(findCopies(spec, own, 'a')).toMatchObject([
      { volume: 'data.folder', source: '/srv/data', uses: [{ key: 'web' }, { key: 'job' }] },
    ]);
  });

  test('does not count a second directory as copied into the same volume', () => {
    const { spec, own } = load('web: {image: web, volumes: ["./data:/a", "./data:/b"]}', [
      oldContainer('web', { Mounts: [bind('/srv/data', '/a'), bind('/srv/other', '/b')] }),
    ]);
    expect(findCopies(spec, own, 'a')).toMatchObject([{ uses: [{ target: '/a' }] }]);
  });

  test("gives each replica the data of its image's VOLUME", () => {
    const replica = (number: string) =>
      oldContainer('web', { Name: `/shop-web-${number}`, Mounts: [volume(number.repeat(64), '/cache')] });
    const { spec, own } = load('web: {image: web, scale: 2}', [replica('2'), replica('1')]);
    const images = { 'sha256:1': { Config: { Volumes: { '/cache/': {} } } } };
    expect(findCopies(withImageVolumes(spec, own, images), own, 'a')).toMatchObject([
      { volume: 'web-cache.0', source: '/volumes/1' },
      { volume: 'web-cache.1', source: '/volumes/2' },
    ]);
  });

  test('copies again only if Compose has run since, and never over a volume in use', () => {
    const copied = {
      ...newVolume({ domain: 'shop', name: 'data.folder' }, 0, () => 'x'),
      isNew: false,
      restored: { at: 1_000, epoch: 2 },
    };
    const due = (Running: boolean, stoppedAt: number, deployed: string[]) => {
      const State = { Running, FinishedAt: new Date(stoppedAt).toISOString() };
      const { spec, own } = load('web: {image: web, volumes: ["./data:/d"]}', [
        oldContainer('web', { State, Mounts: [bind('/srv/data', '/d')] }),
      ]);
      return dueCopies(findCopies(spec, own, 'a'), [copied], deployed).length;
    };

    expect([
      due(false, 500, ['web']),
      due(false, 500, []),
      due(false, 2_000, []),
      due(true, 500, []),
    ]).toEqual([0, 0, 1, 1]);
    expect(() => due(true, 500, ['web'])).toThrow('already using');
    expect(() => due(false, 2_000, ['web'])).toThrow('already using');
  });

  test('does not suggest restoring a volume that the copy would replace', () => {
    const { spec, own } = load('web: {image: web, volumes: ["./data:/d", "db:/db"]}', [
      oldContainer('web', { Mounts: [bind('/srv/data', '/d')] }),
    ]);
    const warnings = ['data.folder', 'db'].map((name) => restorableWarning({ domain: 'shop', name }));
    const plan = { name: 'shop', volumes: [], warnings } as unknown as ApplicationPlan;

    expect(withCopies(plan, findCopies(spec, own, 'a'), [], 'a').warnings).toEqual([warnings[1]]);
  });

  test.each([
    ['./conf:/conf', 'file'],
    ['./conf:/conf:ro', 'file'],
    ['./conf:/conf:ro', 'directory'],
  ] as const)('rejects %s if only the host has that %s', (mount, kind) => {
    const { spec, own } = load(`web: {image: web, volumes: ["${mount}"]}`, [
      oldContainer('web', { Mounts: [bind('/srv/conf', '/conf')] }),
    ]);
    expect(() => refuseMissingFiles(spec, own, { '/srv/conf': { kind } }, 'a')).toThrow('/srv/conf on a');
  });
});

describe('differences', () => {
  const container = oldContainer('web', {
    Config: { Env: ['PATH=/bin', 'TOKEN=old-s3cret', 'MODE=a=b'], Cmd: ['serve'] },
    HostConfig: {
      RestartPolicy: { Name: 'always' },
      PortBindings: { '80/tcp': [{ HostIp: '', HostPort: '8080' }] },
    },
  });
  const images = { 'sha256:1': { Config: { Env: ['PATH=/bin'], Cmd: ['serve'] } } };
  const running = inspectedProjectSchema.parse({
    containers: [container],
    neighbours: [],
    images,
    sources: {},
  });
  const compare = (services: string) => listDifferences({ ...load(services, []), running, hashOf: String });

  test('refuses an unhealthy container, unless the file changes its check', () => {
    const Config = { ...container.Config, Healthcheck: { Test: ['CMD', 'curl'] } };
    const containers = [{ ...container, Config, State: { Running: true, Health: { Status: 'unhealthy' } } }];
    const check = (healthcheck: string) => () =>
      refuseUnhealthy({
        ...load(`web: {image: web, healthcheck: ${healthcheck}}`, []),
        running: inspectedProjectSchema.parse({ ...running, containers }),
      });
    expect(check('{test: [CMD, curl]}')).toThrow('web is failing its healthcheck');
    expect(check('{test: [CMD, wget]}')).not.toThrow();
    expect(check('{disable: true}')).not.toThrow();
  });

  test('warns about a port that Docker has also published on IPv6', () => {
    const containers = [
      { ...container, NetworkSettings: { Ports: { '80/tcp': [{ HostIp: '::', HostPort: '8080' }] } } },
    ];
    const warn = (hasIpv6: boolean) =>
      ipv6Warnings(inspectedProjectSchema.parse({ ...running, containers, hasIpv6 })).join();
    expect(warn(true)).toContain('port 8080 will no longer be reachable over IPv6');
    expect(warn(false)).toBe('');
  });

  test("ignores the image's defaults", () => {
    expect(
      compare(
        'web: {image: web, restart: always, ports: ["8080:80"], environment: [TOKEN=old-s3cret, MODE=a=b, UNSET]}',
      ),
    ).toEqual([]);
  });

  test('names what differs without showing values that could be secret', () => {
    expect(
      compare(
        'web: {image: web, ports: ["81:80"], command: serve s3cret, labels: {auth: s3cret}, environment: [TOKEN=new-s3cret, KEY=s3cret]}, db: {image: db}',
      ).sort(),
    ).toEqual([
      'db: has no container, and will be added',
      'web: command is different',
      'web: label auth is added',
      'web: port 8080:80/tcp is removed',
      'web: port 81:80/tcp is added',
      'web: restart changes from always to no',
      'web: variable KEY is added',
      'web: variable MODE is removed',
      'web: variable TOKEN has a different value',
    ]);
  });
});

test('stops each service before its dependencies', () => {
  const { project, own } = load(
    'db: {image: a}, api: {image: a, depends_on: [db]}, web: {image: a, depends_on: [api]}, cron: {image: a}',
    ['db', 'api', 'web', 'cron'].map((key) => oldContainer(key)),
  );
  expect(inStopOrder(project, own).map((group) => group.map(({ key }) => key))).toEqual([
    ['web', 'cron'],
    ['api'],
    ['db'],
  ]);
});

test('warns about a running project, and about a stopped one at the first deployment', () => {
  const container = {
    name: 'c',
    service: 'db',
    host: 'a',
    hostname: 'a',
    directories: [],
    anonymous: ['/data'],
  };
  const warn = (isRunning: boolean, isFirst: boolean) =>
    secondCopyWarnings('shop', [{ ...container, isRunning }], isFirst).join();
  expect(warn(true, false)).toContain('starts a second copy');
  expect(warn(false, true)).toMatch(/stopped Compose project.*db:\/data/);
  expect(warn(false, false)).toBe('');
});
