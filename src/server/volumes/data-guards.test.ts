/**
 * Tests every operation that stops, replaces, moves, copies or deletes against every kind of data location, in the main
 * container and in a sidecar. A new kind, route or leader loop fails here until its effect on data is classified.
 */

import { describe, expect, test } from 'vitest';
import {
  type PlacedData,
  type PlaceKind,
  placedData,
  placeKinds,
  type Variant,
} from '../../../test/kit/volumes/placed-data.ts';
import type { RouteInput } from '../../api/endpoints.ts';
import { paths } from '../../api/paths.ts';
import { messageOf } from '../../base/core/errors.ts';
import { toolAnnotation } from '../../model/tool.ts';
import type { Volume } from '../../model/volume.ts';
import { backupDefaults } from '../../model/volume-backup.ts';
import { encode } from '../../store/core/codec.ts';
import { decideCommit } from '../gitops/core/decide.ts';
import { leaderLoops } from '../leader-loops.ts';

/**
 * `named`: a plan, error or wait reason mentions the location. `kept`: nothing is reported, and the instance stays with
 * its data.
 */
type Outcomes = Record<PlaceKind, 'named' | 'kept'>;

const always: Outcomes = { volume: 'named', host: 'named', bound: 'named', image: 'named' };
const never: Outcomes = { volume: 'kept', host: 'kept', bound: 'kept', image: 'kept' };
const outsideVolumes: Outcomes = { ...always, volume: 'kept' };
const onlyImage: Outcomes = { ...never, image: 'named' };

interface Operation {
  /** The routes and leader loops that this guard protects. */
  readonly covers?: string;
  readonly first?: Variant;
  /** Returns the output shown to the user. */
  run(data: PlacedData): Promise<unknown>;
  readonly outcomes: Outcomes;
  readonly inSidecar?: Outcomes;
}

const guid = 'shop_db';
const sticky = { lrp: { placement: { sticky: true } } };
const withConf: Variant = { lrp: { mounts: [{ kind: 'volume', volume: 'conf', path: '/conf' }] } };
const otherMount: Variant = { mounts: [{ kind: 'volume', volume: 'typo', path: '/precious' }] };
const conf = { params: { domain: 'shop', name: 'conf' } };

async function plan({ world }: PlacedData, body: RouteInput<'plan'>['body']) {
  const { deletes, warnings = [] } = await world.call('plan', { body });
  return [deletes, warnings.filter((text) => /its data/.test(text))];
}

const update = (data: PlacedData) => plan(data, { kind: 'update', guid, change: { memoryMb: 64 } });

async function commit({ world, spec }: PlacedData, variant: Variant) {
  const planned = await world.plan(spec(variant));
  const { text } = decideCommit({}, { digest: '', isRewritten: false, isFirst: false, dropped: [] }, planned);
  return text;
}

const job = ({ world }: PlacedData, ...args: string[]) =>
  world
    .call('desireTaskLike', {
      params: { guid },
      body: { guid: 'job', change: { action: { kind: 'run', args } } },
    })
    .then(({ notes }) => notes, messageOf);

const removeHost = async ({ world, cellId }: PlacedData) =>
  (await world.call('planHostRemoval', { params: { id: cellId } })).leavesData;

const moveVolume = ({ world }: PlacedData) => world.call('listDataBeside', conf);

async function newSecret({ world }: PlacedData) {
  await world.call('setSecret', { params: { name: 'shop_key' }, body: { base64: btoa('two') } });
  await world.pass(10_000);
  const told = JSON.stringify([...world.state.secrets.values()]);
  expect(world.started).toHaveLength(told.includes('precious') ? 1 : 2);
  return told;
}

async function newImage({ world }: PlacedData) {
  world.registry.set('db:1', { digest: `sha256:${'b'.repeat(64)}` });
  await world.pass(100_000);
  const refusal = [...world.state.imageWatches.values()][0]?.value.newer?.refusal;
  expect(world.started).toHaveLength(refusal ? 1 : 2);
  return refusal;
}

async function restart(data: PlacedData) {
  const { world } = data;
  await fillCell(data);
  const old = world.instance('db')?.instanceGuid;
  const { notes } = await world.call('restart', { body: { lrps: [{ guid }] } });
  await world.until(
    () => world.instance('db')?.state === 'RUNNING' && world.instance('db')?.instanceGuid !== old,
  );
  return notes;
}

/** Loads the cell so that the auction prefers the other one. */
async function fillCell({ world, cellId }: PlacedData) {
  const placement = { constraints: [`node.id == ${cellId}`] };
  await world.call('desireLrp', {
    body: { guid: 'load', image: 'load:1', instances: 6, memoryMb: 256, placement },
  });
  await world.pass(2_000);
}

async function rebalance(data: PlacedData) {
  const { world } = data;
  await fillCell(data);
  await world.call('rebalance', { body: {} });
  await world.pass(10_000);
}

const after =
  (step: 'stop' | 'down', run: Operation['run']): Operation['run'] =>
  (data) =>
    data[step]().then(() => run(data));

const operations: Record<string, Operation> = {
  'an update': { covers: 'startUpdate steerUpdate startUndo', run: update, outcomes: outsideVolumes },
  'an update of a sticky service': { first: sticky, run: update, outcomes: onlyImage },
  'an update of a stopped service': { run: after('stop', update), outcomes: onlyImage },
  'a restart of a sticky service': { first: sticky, run: restart, outcomes: never },
  'a restart': {
    covers: 'restart retireInstance',
    run: restart,
    outcomes: { ...outsideVolumes, image: 'kept' },
  },
  'a stop': {
    covers: 'updateLrp removeLrp removeApplication autoscale',
    run: (data) => plan(data, { kind: 'scale', guid, instances: 0 }),
    outcomes: onlyImage,
  },
  'a drain': {
    covers: 'drainCell drains rebootHost forgetCell',
    run: (data) => plan(data, { kind: 'drain', cells: [data.cellId] }),
    outcomes: outsideVolumes,
  },
  'a rebalance': { covers: 'rebalance', first: { lrp: { memoryMb: 256 } }, run: rebalance, outcomes: never },
  'a new secret': {
    covers: 'setSecret importSecret secret-updates',
    run: newSecret,
    outcomes: outsideVolumes,
  },
  'a new secret of a sticky service': { first: sticky, run: newSecret, outcomes: onlyImage },
  'a watched image': {
    covers: 'image-watch',
    first: { lrp: { watchImage: { autoUpdate: '00:00-24:00', everyMs: 60_000 } } },
    run: newImage,
    outcomes: outsideVolumes,
  },
  'a commit that changes the memory': {
    covers: 'applyApplication deployRestoredApp applications follow setFollow approveFollow steerFollow',
    first: sticky,
    run: (data) => commit(data, { lrp: { memoryMb: 64 } }),
    outcomes: onlyImage,
  },
  'a commit that mounts other data': {
    first: sticky,
    run: (data) => commit(data, otherMount),
    outcomes: always,
  },
  'a commit that names another cell': {
    first: sticky,
    run: (data) =>
      commit(data, { lrp: { placement: { sticky: true, constraints: [`node.id != ${data.cellId}`] } } }),
    outcomes: outsideVolumes,
  },
  'a commit that scales down': {
    run: (data) => commit(data, { lrp: { instances: 0 } }),
    outcomes: onlyImage,
  },
  // `skep down` has already reported the VOLUME.
  'a commit that mounts other data after skep down': {
    run: after('down', (data) => commit(data, otherMount)),
    outcomes: { ...always, image: 'kept' },
  },
  // A job runs without sidecars, so it gets none of their mounts.
  'a job without a command': {
    covers: 'desireTaskLike setSchedule runSchedule schedules',
    run: (data) => job(data),
    outcomes: always,
    inSidecar: onlyImage,
  },
  'a job with a command': { run: (data) => job(data, 'ls'), outcomes: onlyImage },
  'a job like a stopped service': {
    run: after('stop', (data) => job(data, 'ls')),
    outcomes: { ...outsideVolumes, image: 'kept' },
    inSidecar: never,
  },
  'a move of another volume': {
    covers: 'moveVolume moveApplication takeOverVolume restoreVolume restoreAppData useVolumeSet volume-jobs',
    first: withConf,
    run: moveVolume,
    outcomes: outsideVolumes,
  },
  'automatic failover': {
    covers: 'planFailover setFailover failover',
    first: withConf,
    async run({ world }) {
      await world.addServers();
      return (await world.call('planFailover', { ...conf, body: { maxLossMs: 180_000 } })).warnings;
    },
    outcomes: outsideVolumes,
  },
  'a move while the service is stopped': {
    first: withConf,
    run: after('stop', moveVolume),
    outcomes: outsideVolumes,
  },
  'the removal of a volume': {
    covers: 'removeVolume renameVolume',
    run: ({ world }) =>
      world
        .call('removeVolume', { params: { domain: 'shop', name: 'precious' } })
        .catch((error: unknown) => /.*shop_db.*/.exec(messageOf(error))),
    outcomes: { ...never, volume: 'named', bound: 'named' },
  },
  'the removal of its host': { covers: 'drainForRemoval', run: removeHost, outcomes: outsideVolumes },
  'the removal of its host while it is stopped': { run: after('stop', removeHost), outcomes: outsideVolumes },
  'the removal of its host after skep down': { run: after('down', removeHost), outcomes: outsideVolumes },
};

const cells = placeKinds.flatMap((kind) => [[kind, 'main'] as const, [kind, 'sidecar'] as const]);

describe.each(Object.entries(operations))('%s', (_name, operation) => {
  test.each(cells)('reports or keeps %s data of the %s container', async (kind, container) => {
    const data = await placedData(kind, container, operation.first);
    const told = JSON.stringify([await operation.run(data)]);
    const isWithData = (data.world.instance('db')?.cellId ?? data.cellId) === data.cellId;
    const outcomes = (container === 'sidecar' && operation.inSidecar) || operation.outcomes;
    const unnamed = isWithData ? 'kept' : 'left without a word';
    expect(told.includes('precious') ? 'named' : unnamed, told).toBe(outcomes[kind]);
  });
});

/**
 * These never separate an instance from its data: they only read it, delete what the user named, or are unrelated to
 * data.
 */
const harmless = `
  desireLrp stopRestart plan stopRebalance desireTask cancelTask deleteTask callbacks upsertDomain updateSettings
  setVolumeBackup removeVolumeBackup startVolumeBackup listVolumeBackups createVolume cancelVolumeJob
  listVolumeFiles planVolumeRestore planAppRestore checkRequest planFailoverDrill startFailoverDrill
  setStandby removeStandby removeFailover setLrpStandby recoverKeptData removeKeptData
  planApplication planStandby planRehearsal startRehearsal endRehearsal planDrill startDrill setDrill rehearsals
  pauseSchedule resumeSchedule removeSchedule surveyEngines removeSecret scanGitHost planFollow removeFollow
  cordonCell labelCell uncordonCell undrainCell removeImage pruneImages preparations setRegistry logoutRegistry
  prepareApplication inspectComposeProject setComposeContainers pushComposeImage
  addRoute changeRoute removeRoute setEdge addAddress removeAddress
  addRouteCertificate renewRouteCertificate removeRouteCertificate setHttpsSettings certificates
  addAlertChannel testAlertChannel removeAlertChannel muteAlerts unmuteAlerts alerts addSink testSink removeSink
  rekeyMeshHost setMeshHost syncMesh saveBackup setBackupPassphrase removeBackup
  planClusterBackup setClusterBackup removeClusterBackup startClusterBackup restoreDirectory coverVolume cluster-backups continueRecovery
  saveMigration releaseVolumes advanceHandBack
  joinServer addServer removeServer defragServer setAutoServers promoteServer
  challenge join renewCertificate returnHost createToken revokeToken enter addUser revokeUser changeGrants renewUser
  confirmTrust startRotation finishRotation abortRotation revokeCertificates`;

test('every mutating route and leader loop is covered or listed as harmless', () => {
  const known = [harmless, ...Object.values(operations).map(({ covers }) => covers)].join(' ').split(/\s+/);
  const changing = Object.entries(paths).flatMap(([name, { method }]) => (method === 'GET' ? [] : name));
  const all = [...changing, ...leaderLoops.map(({ name }) => name)];
  expect(all.filter((name) => !known.includes(name))).toEqual([]);
});

test('a commit waits when it removes a service that runs as a sidecar', async () => {
  const data = await placedData('volume', 'main');
  expect(await commit(data, { lrp: { sidecars: undefined } })).toBe('it removes service side');
});

/** No cell runs in this test, so mark the volume as written directly. */
async function changeVolume({ world }: PlacedData, change: Partial<Volume>): Promise<void> {
  for (const { key, value } of world.state.volumes.all.values())
    await world.server.put(key, encode('volume', { ...value, isNew: undefined, ...change }));
}

test('the old name of a renamed volume starts empty only on explicit request', async () => {
  const data = await placedData('volume', 'main');
  const { world, spec } = data;
  await changeVolume(data, {});
  await data.down();
  await world.call('renameVolume', {
    params: { domain: 'shop', name: 'precious' },
    body: { domain: 'shop', name: 'orders' },
  });
  await expect(world.plan(spec())).rejects.toThrow(
    /would start empty, but volume shop.orders previously had that name/,
  );
  const mounts = [{ kind: 'volume', volume: 'orders', path: '/precious' } as const];
  expect((await world.plan(spec({ mounts }))).services[0]?.leavesData).toEqual([]);
  const withEntry = { ...spec(), volumes: [{ name: 'precious' }] };
  await world.up({ spec: withEntry, empty: ['precious'] });
  expect(world.instance('db')?.state).toBe('RUNNING');
});

test("a volume move and a host removal report the backups on the host's disk", async () => {
  const data = await placedData('volume', 'main');
  await changeVolume(data, {
    backup: { ...backupDefaults, target: '/backups', since: 0, localTo: data.cellId },
  });
  const { rows } = await data.world.call('listDataBeside', { params: { domain: 'shop', name: 'precious' } });
  expect(rows[0]?.text).toContain('the backups of shop/precious stay');
  expect(await removeHost(data)).toMatchObject([
    { text: 'it has the only backups of volume shop/precious, in /backups' },
  ]);
});

test('a service that exists only for jobs may run its own command on its volume', async () => {
  const data = await placedData('volume', 'main', { lrp: { instances: 0, annotation: toolAnnotation } });
  await job(data);
  expect([...data.world.state.tasks.keys()]).toEqual(['job']);
});
