import { expect, onTestFinished, test, vi } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import type { MirrorRequest } from '../../api/mirror/protocol.ts';
import type { AssignedVolume } from '../../api/volumes/volume-protocol.ts';
import type { Clock } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { silentLog } from '../../base/log.ts';
import type { Container, ContainerSpec } from '../core/container.ts';
import { MountWait } from '../volumes/mount-wait.ts';
import type { MirrorOptions } from './cell-mirrors.ts';
import { CellMirrors } from './cell-mirrors.ts';
import type { ServerObservation } from './postgres/core/queries.ts';
import { PostgresServer } from './postgres/server.ts';
import { MirrorPrimary } from './primary.ts';
import { admitWriter, copyIntoWriter } from './writers.ts';

const set = { volumeId: 'v', setId: 'd', epoch: 1, isReadOnly: false };
const identity = { kind: 'lrp', guid: 'db', instanceGuid: 'i', volumes: [set] };
const spec = { identity, image: 'db', args: [], env: [] } as unknown as ContainerSpec;
const stream = {
  id: 'f',
  isStreaming: true,
  isSynchronous: true,
  replayed: 5,
  unflushedBytes: 0,
  lagBytes: 0,
  file: '1',
  offset: 5,
};

function scriptServer(clock: Clock, life: AbortController) {
  const scene = {
    config: '',
    isBlocked: false,
    hasQuorum: true,
    hasData: true,
    canReload: true,
    loaded: '',
    log: { hash: 'h' } as object | string,
    routes: 0,
    streams: [stream],
    steps: [] as string[],
  };

  const server = PostgresServer.prototype;
  const observe = async () =>
    ({
      startedAt: '1',
      flushed: 5,
      unsafeSettings: [] as string[],
      standbyNames: scene.loaded.includes('skep_f') ? 'skep_f' : '',
      keepMb: Number(/^wal_keep_size = (\d+)/m.exec(scene.loaded)?.[1]),
      slotMb: Number(/^max_slot_wal_keep_size = (\d+)/m.exec(scene.loaded)?.[1]),
      streams: scene.streams,
    }) as ServerObservation;
  const spies = [
    vi.spyOn(server, 'observe').mockImplementation(observe),
    vi.spyOn(server, 'checkConfig').mockResolvedValue({ hash: 'c' }),
    vi.spyOn(server, 'reload').mockImplementation(async () => {
      if (scene.canReload) scene.loaded = scene.config;
    }),
    vi.spyOn(server, 'prove').mockImplementation(() => clock.sleep(2_000, life.signal).then(() => 5)),
  ];
  onTestFinished(() => {
    life.abort();
    for (const spy of spies) spy.mockRestore();
  });

  return scene;
}

/** A host whose volume is paired with follower `f`, with a scripted server and quorum. */
async function startPrimary(mark?: object) {
  const [clock, life] = [virtualClock(), new AbortController()];
  const mirror = {
    term: 1,
    pairedWith: 'f',
    followers: [{ id: 'f', cellId: 'b', certificate: 'pem', syncedUntil: 0, mark }],
    database: { subpath: '' },
  };
  const record = {
    volumeId: 'v',
    data: 'd',
    epoch: 1,
    home: 'a',
    sets: [],
    failover: { allowsMirror: true },
    mirror,
  };
  const running: Container[] = [];

  const scene = scriptServer(clock, life);

  const nothing = async () => [];
  const desired = { mounts: [{ kind: 'volume', path: '/pg' }] };
  const mirrors = new CellMirrors({
    clock,
    log: silentLog,
    signal: life.signal,
    owner: () => ({ cellId: 'a' }),
    running: () => running,
    assigned: () => ({
      revision: 1,
      lrps: new Map([['i', { desired }]]),
      volumes: { records: [record], discards: [] },
    }),
    network: { canFence: () => true },
    volumes: { mounting: nothing, folders: { pathOf: String, disk: async () => ({ freeBytes: 2 ** 40 }) } },
    runtime: { list: nothing, kill: async () => scene.steps.push(`kill, blocked: ${scene.isBlocked}`) },
    links: {
      async request(_method: string, { request }: { request: MirrorRequest }) {
        if (!scene.hasQuorum) throw new Error('no quorum');
        scene.steps.push(('excluded' in request && request.excluded?.history) || request.kind);
        return { pairedWith: 'f' };
      },
    },
    ports: {
      gate: async (addresses: string[]) => (scene.isBlocked = addresses.length > 0),
      databaseFiles: {
        describe: async () => scene.hasData,
        identify: async () => ({ files: '1' }),
        setAutoConfigHidden: nothing,
        hashLog: async () => scene.log,
      },
      tunnel: { apply: async ({ incoming }: { incoming: unknown[] }) => (scene.routes = incoming.length) },
      imageDefaults: async () => ({ args: ['postgres'], env: ['PGDATA=/pg'] }),
      primaryFiles: {
        load: () => undefined,
        prepare: nothing,
        prune: nothing,
        save: async (...args: string[]) => (scene.config = args[2] ?? ''),
      },
    },
  } as unknown as MirrorOptions);

  const admit = (asked: ContainerSpec) => admitWriter(mirrors, asked, life.signal);
  const container = { id: 'c', identity: (await admit(spec)).identity, ipAddress: '10.0.0.2' } as Container;
  await mirrors.start(container, async () => {
    scene.steps.push(`run, blocked: ${scene.isBlocked}`);
    running.push(container);
  });

  const after = (ms: number) =>
    clock.advance(ms).then(() => ({ isBlocked: scene.isBlocked, waits: scene.config.includes('skep_f') }));
  return { scene, record, mirrors, container, admit, after };
}

test('a paired server starts behind the gate, which opens after the proof', async () => {
  const { scene, after } = await startPrimary();

  expect(scene.steps).toEqual(['start', 'run, blocked: true']);
  expect(await after(1_000)).toEqual({ isBlocked: true, waits: true });
  expect(await after(3_000)).toEqual({ isBlocked: false, waits: true });
});

test('without its follower, it keeps waiting until a quorum responds, whatever its own record says', async () => {
  const { scene, record, after } = await startPrimary();
  await after(4_000);
  Object.assign(scene, { streams: [], hasQuorum: false });
  Object.assign(record, { mirror: undefined });
  expect(await after(600_000)).toEqual({ isBlocked: true, waits: true });

  scene.hasQuorum = true;
  expect(await after(1_000)).toEqual({ isBlocked: false, waits: false });
});

test('kills a replaced PostgreSQL server while its gate is closed', async () => {
  const { scene, record, after } = await startPrimary();
  await after(4_000);
  Object.assign(record, { epoch: 2, data: 'f', home: 'b' });
  await after(1_000);

  expect(scene.steps[2]).toBe('kill, blocked: true');
});

test('other writers reset the mirror first, and only the server restarts without a quorum', async () => {
  const { scene, mirrors, container, admit } = await startPrimary();
  const copy = async () => void scene.steps.push('copy');
  await copyIntoWriter(mirrors, container, '/tmp/dump.sql', copy);
  await copyIntoWriter(mirrors, container, '/tmp/../pg/file', copy);
  expect(scene.steps.slice(2)).toEqual(['copy', 'reset', 'copy', 'reset']);

  scene.hasQuorum = false;
  await expect(admit({ ...spec, args: ['pg_resetwal'] })).rejects.toThrow(MountWait);
  await expect(admit({ ...spec, identity: { ...spec.identity, kind: 'task' } })).rejects.toThrow(MountWait);
  expect((await admit(spec)).args).toContain('restart_after_crash=off');
});

test.for([
  ['InvalidConfig', false],
  ['Unavailable', true],
] as const)('a server whose sessions fail with %s stays blocked: %s', async ([code, isBlocked]) => {
  const { mirrors, after } = await startPrimary();
  vi.spyOn(PostgresServer.prototype, 'observe').mockRejectedValue(new SkepError(code, 'no'));

  expect(await after(60_000)).toEqual({ isBlocked, waits: isBlocked });
  expect(mirrors.primaryOf('d', 1).outage).toBe(isBlocked ? 'Skep cannot query PostgreSQL: no' : undefined);
});

test('a paired server does not start on an emptied directory', async () => {
  const { scene, admit } = await startPrimary();
  scene.hasData = false;

  await expect(admit(spec)).rejects.toThrow('missing or empty');
});

test.for([
  [{ hash: 'other' }, 'diverged'],
  ['missing', 'diverged'],
  ['recycled', 'unknown'],
] as const)('a server whose log is %j starts without a route to its follower', async ([log, history]) => {
  const { scene, mirrors, container, admit, after } = await startPrimary();
  await after(4_000);
  expect(scene.routes).toBe(1);

  scene.log = log;
  await admit(spec);
  await mirrors.start(container, async () => expect(scene.routes).toBe(0));
  expect(await after(5_000)).toEqual({ isBlocked: true, waits: true });
  expect(scene.steps[2]).toBe(history);
});

test.for([
  { lsn: 5, hash: 'other' },
  { lsn: 6, hash: 'h' },
])('after a reboot, the stored mark %j reveals a rollback', async (mark) => {
  const { scene, after } = await startPrimary(mark);

  expect([(await after(5_000)).isBlocked, scene.steps[2]]).toEqual([true, 'diverged']);
});

test('a follower that is ahead of the server never counts as in sync', async () => {
  const { scene, after } = await startPrimary();
  scene.streams = [{ ...stream, replayed: 9, lagBytes: -4 }];

  expect([(await after(5_000)).isBlocked, scene.steps[2]]).toEqual([true, 'diverged']);
});

test('a new agent adopts a pair without marks, and neither blocks nor unpairs it', async () => {
  const { scene, record, mirrors, after } = await startPrimary();
  await after(4_000);
  mirrors.host.ports.primaryFiles.load = () => ({
    awaited: 'f',
    isGateOpen: true,
    configFile: '/c',
    startedAt: '1',
  });

  const applyGates = vi.fn<() => Promise<void>>();
  const upgraded = new MirrorPrimary(mirrors.host, 'd.1', applyGates);
  for (let pass = 0; pass < 10; pass++)
    await Promise.all([upgraded.supervise('c', record as unknown as AssignedVolume), after(10_000)]);
  expect([applyGates.mock.calls, scene.steps.slice(2), upgraded.history.marks['f']?.lsn]).toEqual([
    [],
    [],
    5,
  ]);
});

test('a reload that has no effect is reported as an outage, and retried', async () => {
  const { scene, mirrors, after } = await startPrimary();
  await after(4_000);
  Object.assign(scene, { streams: [], canReload: false });
  await after(30_000);
  expect(mirrors.primaryOf('d', 1).outage).toContain('has not reloaded');

  scene.canReload = true;
  await after(5_000);
  expect(mirrors.primaryOf('d', 1).outage).toBeUndefined();
});

test('a proof that keeps failing is reported, and commits do not wait for it indefinitely', async () => {
  const { scene, mirrors, after } = await startPrimary();
  vi.spyOn(PostgresServer.prototype, 'prove').mockRejectedValue(new Error('no'));

  expect((await after(80_000)).isBlocked).toBe(false);
  expect(scene.steps.slice(2)).toEqual(['unpair', 'unpair']);
  expect(mirrors.primaryOf('d', 1).problem).toContain('cannot confirm');
});
