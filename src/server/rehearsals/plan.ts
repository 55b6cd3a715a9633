/** Measures the resources a rehearsal needs and rejects it if it does not fit. Changes nothing. */

import type { RehearsalPlan } from '../../api/rehearsals/rehearsal-routes.ts';
import { measuredSchema } from '../../api/volumes/backup-asks.ts';
import { withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import { withParts } from '../../base/core/with-parts.ts';
import { desireLrp } from '../../model/desired-lrp.ts';
import { hostHas } from '../../model/host-features.ts';
import type { CellId } from '../../model/ids.ts';
import { type CopiedVolume, type DataSource, rehearsalLimits } from '../../model/rehearsal.ts';
import { newVolume, type Volume } from '../../model/volume.ts';
import { backupDefaults } from '../../model/volume-backup.ts';
import { isMirrored } from '../../model/volume-protection.ts';
import { volumeKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { mountersOf } from '../../store/core/volumes.ts';
import { sizeText } from '../../wording/volumes/volume-text.ts';
import { homeWithData } from '../backups/volumes/repository.ts';
import type { ApiContext, Call } from '../context.ts';
import { planOf } from '../context.ts';
import { askAboutBackups } from '../volumes/backup-asks.ts';
import { type Draft, draftOf } from './draft.ts';
import { requireStandbyCopy } from './failover-drill.ts';
import { rehearsalsOf } from './records.ts';
import type { Subject } from './subjects.ts';

const measureDeadlineMs = 90_000;

/** Disk space reserved for the real services, which share the disk. */
export const reserveOf = (totalBytes: number): number => Math.min(512 * 2 ** 20, totalBytes / 10);

export interface Planned {
  readonly draft: Draft;
  /** The record of each of the copy's volumes, with its entry in the rehearsal. */
  readonly volumes: readonly { readonly record: Volume; readonly copied: CopiedVolume }[];
  readonly plan: RehearsalPlan;
}

export function drawnName({ rng }: ApiContext, application: string): string {
  const stem = application.toLowerCase().replaceAll('.', '-').slice(0, 32);
  return `${stem}-rehearsal-${randomName(rng, 5)}`;
}

export function refuseMore(state: ClusterState, application: string): void {
  const open = rehearsalsOf(state).filter(({ phase }) => phase !== 'over');
  const own = open.filter((one) => one.application === application);
  const hint = 'wait for a rehearsal to finish, or remove one. To list them: skep rehearsal ls';
  if (own.length >= rehearsalLimits.perApplication)
    throw new SkepError('Busy', `${application} already has ${own.length} rehearsals`, { hint });
  if (open.length >= rehearsalLimits.atOnce)
    throw new SkepError('Busy', `the cluster already has ${open.length} rehearsals`, { hint });
}

export function refuseWithoutAddresses({ cells }: ClusterState): void {
  if ([...cells.values()].some(({ value }) => hostHas(value, 'serviceNetworking'))) return;
  throw new SkepError(
    'InvalidStateTransition',
    'service networking is not available on any host, so a test copy cannot be isolated from the live services',
    {
      hint: 'service networking requires a host with Docker and an IPv4 address other than 127.0.0.1. For details: skep doctor',
    },
  );
}

export async function planFor(
  context: ApiContext,
  subject: Subject,
  call: Call,
  pauseLimitMs: number = subject.drilled?.backup?.pauseLimitMs ?? backupDefaults.pauseLimitMs,
): Promise<Planned> {
  const { clock, rng, replica } = context;
  const { application } = subject;
  refuseMore(replica.state, application);
  const draft = draftOf(subject, subject.restored?.name ?? drawnName(context, application));
  if (draft.services.length === 0 && subject.drilled === undefined)
    throw new SkepError(
      'InvalidRequest',
      `no service in ${application} would run, so there is nothing to test`,
    );
  if (draft.revision.services.some(({ lrp }) => lrp.networkMode !== 'none'))
    refuseWithoutAddresses(replica.state);
  const real = [...new Set([...draft.volumes.values()].flatMap((one) => one ?? []))];
  const byCell = Map.groupBy(
    real,
    (one) => subject.standbyHosts?.get(one.id) ?? homeWithData(replica.state, one),
  );
  const measured = await Promise.all(
    [...byCell].map(([cellId, volumes]) => measure(context, subject, cellId, volumes, call.signal)),
  );
  const sources = measured.flatMap((one) => one.sources);
  const volumes = [...draft.volumes].map(([name, source]) => {
    const from = sources.find(({ id }) => id === source?.id);
    const fresh = newVolume({ domain: draft.revision.name, name, home: from?.cellId }, clock.now(), () =>
      randomName(rng),
    );
    const record = { ...fresh, startsEmpty: true };
    const [upgrade] = [...(subject.upgrades ?? [])].flatMap(([service, { volume, postgres }]) =>
      volume.id === source?.id ? { ...postgres, service } : [],
    );
    return { record, copied: { name, id: record.id, from, upgrade } };
  });
  await refuseUnplaced(context, draft, volumes, call);
  const copied = real.filter(({ id }) =>
    sources.some((one) => one.id === id && !['backup', 'standby', 'point'].includes(one.how)),
  );
  const pauses = rehearsalsOf(replica.state, application)
    .map((one) => one.volumes.flatMap(({ pauseMs }) => pauseMs || []))
    .find((all) => all.length > 0);
  const plan = {
    application,
    services: draft.revision.services.map(({ name, lrp: { image, instances } }) => ({
      name,
      image,
      instances,
    })),
    volumes: volumes.map(({ copied: { name, from } }) => ({ name, from })),
    room: measured.map(({ room }) => room),
    pauses: [
      ...new Set(copied.flatMap((one) => mountersOf(replica.state, one).map(({ guid }) => guid))),
    ].sort(),
    pauseLimitMs,
    lastPauseMs: pauses && Math.max(...pauses),
    notes: [...draft.notes],
  };
  return { draft, volumes, plan };
}

function askSizes(context: ApiContext, cellId: CellId, volumes: readonly Volume[], signal: AbortSignal) {
  const late = () =>
    new SkepError(
      'Timeout',
      `host ${cellId} did not report the volume sizes within ${measureDeadlineMs / 1_000} s`,
    );
  const ask = { action: 'measure', volumes: volumes.map(namesOf) } as const;
  return withDeadline(context.clock, measureDeadlineMs, signal, late, (within) =>
    askAboutBackups({ context, signal: within }, cellId, ask, measuredSchema),
  );
}

/** A drill takes each volume from its backups if it has some, as a real restore would. */
async function measure(
  context: ApiContext,
  { drilled, restored, standbyHosts }: Subject,
  cellId: CellId,
  volumes: readonly Volume[],
  signal: AbortSignal,
) {
  const backupOf = (volume: Volume) => restored?.backups.get(volume.id) ?? (drilled && volume.backup?.last);
  const isOnStandby = ({ id }: Volume) => standbyHosts?.has(id) === true;
  const local = volumes.filter(
    (one) =>
      backupOf(one) === undefined && !restored?.points?.has(one.id) && !(isOnStandby(one) && isMirrored(one)),
  );
  const originals = local.map((one) =>
    isOnStandby(one) ? { ...one, data: requireStandbyCopy(one).id } : one,
  );
  const { sets, freeBytes, totalBytes } = await askSizes(context, cellId, originals, signal);
  const setOf = (id: string) => sets[local.findIndex((one) => one.id === id)];

  const sourceOf = async (volume: Volume): Promise<DataSource> => {
    const [backup, set] = [backupOf(volume), setOf(volume.id)];
    const known = { name: volume.name, id: volume.id, cellId, bytes: set?.bytes ?? 0 };
    if (backup)
      return { ...known, how: 'backup', bytes: backup.bytes, backup: { id: backup.id, at: backup.at } };
    const saved = restored?.points?.get(volume.id);
    if (saved) {
      const { bytes, ...point } = saved;
      return { ...known, how: 'point', bytes, point };
    }
    if (!isOnStandby(volume)) return { ...known, how: set?.canSnapshot ? 'snapshot' : 'copy' };
    if (!isMirrored(volume)) return { ...known, how: 'standby' };

    const primary = await askSizes(context, homeWithData(context.replica.state, volume), [volume], signal);
    return { ...known, how: 'primary', bytes: primary.sets[0]?.bytes ?? 0 };
  };
  const sources = await Promise.all(volumes.map(sourceOf));

  const canClone = context.replica.state.cells.get(cellId)?.value.volumeDisk?.canSnapshot;
  const isClone = ({ id, point }: DataSource) =>
    setOf(id)?.canSnapshot ?? (point?.cellId === cellId && canClone);
  const neededBytes = sources.reduce((sum, one) => sum + (isClone(one) ? 0 : one.bytes), 0);
  // Leave headroom for the copy's own writes.
  const spare = neededBytes / 10 + reserveOf(totalBytes);
  if (neededBytes + spare > freeBytes)
    throw new SkepError(
      'InsufficientResources',
      `not enough disk space for the test copy: it requires ${sizeText(neededBytes)} on ${cellId} plus a reserve of ${sizeText(spare)}, but only ${sizeText(freeBytes)} is free`,
      { hint: "free up disk space. Run 'skep volume show' to list old volume copies that you can delete" },
    );
  return { sources, room: { cellId, neededBytes, freeBytes } };
}

/** Identifies a volume and its active copy in a request to a cell. */
export const namesOf = ({ id, data, domain, name, epoch }: Volume) => ({ id, data, domain, name, epoch });

async function refuseUnplaced(context: ApiContext, draft: Draft, volumes: Planned['volumes'], call: Call) {
  const { state } = context.replica;
  if (draft.services.length === 0) return;
  const all = new Map(state.volumes.all);
  for (const { record } of volumes)
    all.set(volumeKey(record), { key: volumeKey(record), revision: 0, value: record });
  const withCopies = withParts(state, { volumes: withParts(state.volumes, { all }) });
  const lrps = draft.revision.services.map(({ lrp }) => ({
    next: desireLrp(lrp, context.clock.now(), 'planned'),
  }));
  const [first] = (await planOf(context, withCopies, { kind: 'application', lrps, gone: [] }, call)).unplaced;
  if (first === undefined) return;
  const name = draft.services.find(({ guid }) => guid === first.guid)?.name;
  throw new SkepError(
    'InsufficientResources',
    `the test copy of ${name} cannot be scheduled: ${first.refusal.message}`,
    {
      hint: 'the test copy runs alongside the live services, on the host that stores their volumes. Free up capacity on that host',
    },
  );
}
