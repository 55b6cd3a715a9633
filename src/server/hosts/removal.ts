/** Plans a host's removal and drains it. The client performs the remaining steps through other routes. */

import type { Obstacle, RemovalPlan } from '../../api/hosts/upkeep-routes.ts';
import type { Plan } from '../../api/status/plan-shapes.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { plural, shellWord } from '../../base/core/text.ts';
import { calmSpan } from '../../base/core/words.ts';
import { type CellId, instanceName } from '../../model/ids.ts';
import { imagesToRun } from '../../model/image-name.ts';
import { isPreparingDrain } from '../../model/pending-drain.ts';
import { isMirrored } from '../../model/volume-protection.ts';
import { volumeText } from '../../model/volume-use.ts';
import { lrpOf } from '../../store/core/definitions.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumesOn } from '../../store/core/volumes.ts';
import { hostKey } from '../auth/records.ts';
import type { ApiContext, Call, Handler } from '../context.ts';
import { directoryAdvice, hasDirectoryOn } from '../mounts/data-places.ts';
import { removableServer } from '../quorum/servers.ts';
import { refuseLastHolder } from '../secrets/keyring.ts';
import { everyCellUser } from '../volumes/targets.ts';
import { isKnown } from './cells.ts';
import { edgeRisks } from './core/survival.ts';
import { drainAfterMoves, planDrain } from './drain-order.ts';
import { clientWaits, edgeFactsOf, heldOn, upkeepState, workWaits } from './on-host.ts';
import { dataOnlyOn } from './only-data.ts';
import { imagesOnlyOn } from './only-images.ts';
import { drainFor, upkeepOrder } from './reboot.ts';

const planHostRemoval: Handler<'planHostRemoval'> = async (context, { params: { id }, query }, call) => {
  const { planner, clock, members, bbs } = context;

  const state = await upkeepState(context, call);
  const cell = state.cells.has(id) ? 'present' : isKnown(state, id) ? 'away' : 'absent';
  const isServer = ((await members?.list(call)) ?? []).some(({ server }) => server === id);
  const plan =
    cell === 'present'
      ? await planner.plan(state, { kind: 'drain', cells: [id] }, clock, call.signal)
      : undefined;
  const volumes = volumeMoves(state, id, plan);
  const helped = new Set(plan?.volumes?.flatMap(({ instances }) => instances));
  const held = heldOn(state, id, plan?.unplaced).filter(
    ({ record }) => !state.everyCellLrps.has(record.guid),
  );
  const stuck = held.filter(
    ({ record, staysFor }) => staysFor && !helped.has(instanceName(record.guid, record.index)),
  );
  const leavesData = await dataOnlyOn(context, id, call.signal);
  const edge = edgeOf(state, id);
  const bound = boundVolumes(state, id);
  return {
    host: id,
    cell,
    isServer,
    isTrusted: (await bbs.read([hostKey(id)], call)).records[0] !== undefined,
    obstacles: [
      ...(isServer && query.force ? await keyObstacles(context, id, call) : []),
      ...(isServer ? await serverObstacles(context, id, query.force, call) : []),
      ...volumeObstacles(state, id, volumes),
      ...(query.force ? [] : bound.map(({ obstacle }) => obstacle)),
      ...stuck.map(({ record, staysFor }) => ({
        text: `${instanceName(record.guid, record.index)} cannot be scheduled elsewhere (${staysFor})`,
        hint: hasDirectoryOn(state, record.guid, id)
          ? directoryAdvice(state, record.guid, id)
          : `free up capacity on another host, or stop the service: skep stop ${record.guid}`,
      })),
      ...(cell === 'present' ? await imageObstacles(context, id, held, call) : []),
      ...edge.obstacles,
    ],
    leavesData,
    moves: held.length,
    tasks: state.tasksByCell.get(id)?.size ?? 0,
    volumes,
    edgeHosts: edge.hosts,
    notes: [
      ...leavesData.map(
        ({ text }) => `${text}. This data will remain on the host, unavailable to the cluster`,
      ),
      ...(query.force ? bound.map(({ note }) => note) : []),
      ...edge.notes,
      ...copyNotes(state, id),
      ...restorePointNotes(state, id),
      ...keptOriginalNotes(state, id),
    ],
  };
};

async function serverObstacles(
  context: ApiContext,
  host: CellId,
  force: boolean,
  call: Call,
): Promise<Obstacle[]> {
  try {
    await removableServer(context, host, force, call);
    return [];
  } catch (error) {
    if (!(error instanceof SkepError)) throw error;
    if (error.retryable && error.code !== 'InsufficientResources') throw error;
    return [{ text: error.message, hint: error.hint ?? 'skep server ls' }];
  }
}

/** `--anyway` allows a removal that leaves fewer servers, but never one that loses the secrets. */
const keyObstacles = (context: ApiContext, host: CellId, call: Call): Promise<Obstacle[]> =>
  refuseLastHolder(context, host, call).then(
    () => [],
    (error: unknown) => {
      if (!(error instanceof SkepError) || error.code !== 'InsufficientResources') throw error;
      return [
        { text: error.message, hint: 'to see why the key is missing on the other servers: skep doctor' },
      ];
    },
  );

const homedOn = (state: ClusterState, host: CellId) =>
  volumesOn(state, host).filter(({ home }) => home === host);

/** A move that has begun keeps its target. */
function volumeMoves(state: ClusterState, host: CellId, plan: Plan | undefined): RemovalPlan['volumes'] {
  return homedOn(state, host).flatMap(({ job, bytes, ...id }) => {
    const volume = volumeText(id);
    const to = job?.kind === 'move' ? job.to : plan?.volumes?.find((one) => one.volume === volume)?.to;
    return to === undefined ? [] : [{ volume, to, bytes }];
  });
}

function volumeObstacles(state: ClusterState, host: CellId, moves: RemovalPlan['volumes']): Obstacle[] {
  const staying = homedOn(state, host).filter(
    (one) =>
      everyCellUser(state, one) === undefined && !moves.some(({ volume }) => volume === volumeText(one)),
  );
  return staying.map((volume) => {
    const name = volumeText(volume);
    const hasStandby = volume.sets.some(({ kind, cellId }) => kind === 'standby' && cellId !== host);
    const text = `the host has the only ${hasStandby ? 'current ' : ''}copy of volume ${name}`;
    return state.cells.has(host)
      ? {
          text: `${text}, which cannot be moved to any other host`,
          hint: `run 'skep host drain --plan ${host}' for details. Move the volume with 'skep volume move ${name} HOST', or delete it with 'skep volume rm ${name}'`,
        }
      : {
          text: `${text}, and is down`,
          hint: `start ${host}, or see your other options: skep volume show ${name}`,
        };
  });
}

/**
 * Volumes of per-host services cannot be moved or removed while their cell exists, so the operator must choose to
 * abandon them.
 */
function boundVolumes(state: ClusterState, host: CellId): { obstacle: Obstacle; note: string }[] {
  return homedOn(state, host).flatMap((volume) => {
    const [name, user] = [volumeText(volume), everyCellUser(state, volume)];
    if (user === undefined) return [];
    const obstacle = {
      text: `the host has the only copy of volume ${name}, which cannot be moved because ${user} runs on every host`,
      hint: `to back up the volume: skep volume backup ${name}. To remove the host and leave the data on it, add --anyway`,
    };
    return { obstacle, note: `volume ${name} will remain on the host, unavailable to the cluster` };
  });
}

/** An instance that moves takes its image along. */
async function imageObstacles(
  context: ApiContext,
  host: CellId,
  held: ReturnType<typeof heldOn>,
  { signal }: Call,
): Promise<Obstacle[]> {
  const lrps = held.flatMap(({ record }) => lrpOf(context.replica.state, record) ?? []);
  const carried = new Set(lrps.flatMap(imagesToRun));
  try {
    const images = (await imagesOnlyOn(context, host, signal)).filter((image) => !carried.has(image));
    return [...new Set(images.map((image) => image.replace(/@.*/, '')))].map((image) => ({
      text: `the host has the only copy of image ${image}, which is in use`,
      hint: `on a machine that has the image, run: skep image push ${shellWord(image)} --all`,
    }));
  } catch (error) {
    signal.throwIfAborted();
    const text = `could not check whether the host has the only copy of an image: ${messageOf(error)}`;
    return [
      {
        text,
        hint: `check the host with 'skep host show ${host}'. If it has failed, power it off before removing it`,
      },
    ];
  }
}

function edgeOf(state: ClusterState, host: CellId) {
  const facts = edgeFactsOf(state, host);
  const named = state.edge.settings?.value.hosts;
  const hosts = named?.includes(host) === true ? named.filter((other) => other !== host) : undefined;
  const last = { text: 'it is the only edge host', hint: 'choose another edge host: skep route edge HOST' };
  const address = state.cells.get(host)?.value.address ?? 'its address';
  return {
    hosts,
    obstacles: hosts?.length === 0 ? [last] : edgeRisks(host, facts),
    notes: facts.isEdge
      ? [`the host serves routes, so remove ${address} from your DNS records and load balancers first`]
      : [],
  };
}

function copyNotes(state: ClusterState, host: CellId): string[] {
  return volumesOn(state, host)
    .filter(({ sets }) => sets.some(({ kind, cellId }) => kind === 'standby' && cellId === host))
    .map(volumeText)
    .map(
      (name) =>
        `volume ${name} will lose its standby copy on this host. Check the volume after removing the host: skep volume show ${name}`,
    );
}

/** A host that is down cannot report its points, so name the applications that it was making them for. */
function restorePointNotes(state: ClusterState, host: CellId): string[] {
  const presence = state.cells.get(host)?.value;
  if (presence === undefined) {
    const held = volumesOn(state, host).filter(
      ({ standby, domain }) => standby && state.applications.has(domain),
    );
    const names = [...new Set(held.map(({ domain }) => domain))];
    return names.map((name) => `${name} will lose any restore points on this host`);
  }

  return (presence.volumeDisk?.points ?? []).flatMap(({ application, count, oldestAt = 0, newestAt = 0 }) => {
    const reach = count > 1 ? `, which cover ${calmSpan(newestAt - oldestAt)}` : '';
    return count === 0
      ? []
      : `${application} will lose ${plural(count, 'restore point')} on this host${reach}`;
  });
}

const drainForRemoval: Handler<'drainForRemoval'> = async (context, { params: { id }, body }, call) => {
  const state = await upkeepState(context, call);
  const spec = state.cellSpecs.get(id)?.value;
  if (body.step === 'begin') {
    const order = upkeepOrder(context, { kind: 'removal' }, call);
    const plan = await planDrain(context, id, order, call);
    if (plan?.volumes?.some(({ to }) => to !== undefined))
      await drainAfterMoves(context, id, order, plan, call);
    else if (spec?.pendingDrain?.upkeep === undefined || !isPreparingDrain(spec))
      await drainFor(context, id, { kind: 'removal' }, call);
    return { waitsFor: ['starting the drain'] };
  }
  const failure = spec?.pendingDrain?.failure;
  if (failure !== undefined)
    throw new SkepError('InvalidStateTransition', `cannot remove ${id}: ${failure}`, {
      hint: 'fix the cause, then run the command again',
    });
  if (isPreparingDrain(spec)) return { waitsFor: ['moving its volumes'] };
  if (spec?.drain === undefined) {
    const message = `cannot remove ${id}: its drain was cancelled`;
    throw new SkepError('InvalidStateTransition', message, {
      hint: 'to see who cancelled the drain: skep audit',
    });
  }
  // A lost cell's per-host instances are removed only when the cell is forgotten.
  const held = heldOn(state, id).filter(
    ({ record }) => state.cells.has(id) || !state.everyCellLrps.has(record.guid),
  );
  const waits = [...held.map(({ text }) => text), ...workWaits(state, id), ...deletionWaits(state, id)];
  return { waitsFor: waits.length > 0 ? waits : await clientWaits(context, id, call) };
};

/** A host that is down deletes nothing, and must not block its removal. */
const deletionWaits = ({ cells, volumes }: ClusterState, host: CellId): string[] =>
  cells.has(host) && volumes.discards.has(host) ? ['deleting the copies that it no longer needs'] : [];

export const removalHandlers = { planHostRemoval, drainForRemoval };

/** Matches the exceptions in `verifiedOriginal`. */
const keptOriginalNotes = (state: ClusterState, host: CellId): string[] =>
  volumesOn(state, host)
    .filter((volume) => volume.home === host && (isMirrored(volume) || volume.data === volume.adopted?.set))
    .map(
      (volume) =>
        `the original of volume ${volumeText(volume)} is an exception, and stays on the host's disk`,
    );
