/** Allows only one instance of a service to write to a local volume or host directory, unless the mount is shared. */

import { type FoundProblem, problem } from '../../api/status/problem.ts';
import { SkepError } from '../../base/core/errors.ts';
import { shellWord } from '../../base/core/text.ts';
import { containerOf, type DataPlace, dataPlaces, placeText } from '../../model/data-places.ts';
import type { DesiredLrp, DesiredLrpSpec } from '../../model/desired-lrp.ts';
import { boundDirectory } from '../../model/host-mounts.ts';
import type { Mount } from '../../model/mount.ts';
import { hasMounts } from '../../model/volume-use.ts';
import { lrpAt } from '../../store/core/definitions.ts';
import { activeRollout } from '../../store/core/rollouts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import type { ApiContext } from '../context.ts';
import { readRevision } from '../records/applications.ts';

/** A running service, or one in an application's revision. */
export type Writer = DesiredLrpSpec & Pick<DesiredLrp, 'formerWriters'>;
type WrittenMount = DataPlace & { readonly mount: Mount };

const maxInstancesOf = ({ autoscale, instances }: Writer): number => autoscale?.max ?? instances;

/** The mounts through which two instances of the service would write to the same files. */
function commonMounts(state: ClusterState, lrp: Writer): WrittenMount[] {
  if (!hasMounts(lrp) || lrp.everyCell === true) return [];
  const isOnePerHost = lrp.placement.maxPerCell === 1 || lrp.fixedPorts.length > 0;

  return dataPlaces(lrp).flatMap((place) => {
    const mount = containerOf(lrp, place.sidecar).mounts?.find(({ path }) => path === place.path);
    if (!place.isWritten || mount === undefined) return [];
    if (mount.kind === 'host') return isOnePerHost ? [] : { ...place, mount };

    const volume = volumeOf(state, { domain: lrp.domain, name: mount.volume });
    const isCommon = volume?.driver ? boundDirectory(volume) && !isOnePerHost : mount.each !== true;
    return isCommon ? { ...place, mount } : [];
  });
}

const unsharedMounts = (state: ClusterState, lrp: Writer): WrittenMount[] =>
  commonMounts(state, lrp).filter(({ path }) => !lrp.sharedMounts?.includes(path));

/** How many instances of the service write, or used to write, to this data. */
function knownWriters(state: ClusterState, lrp: Writer, { source }: DataPlace): number {
  const former = lrp.formerWriters?.find((one) => one.source === source)?.instances ?? 0;
  const isMounted = commonMounts(state, lrp).some((one) => one.source === source);
  return Math.max(former, isMounted ? maxInstancesOf(lrp) : 0);
}

const databasePath =
  /^\/(var\/lib|bitnami)\/(postgresql|mysql|mariadb|mongodb|redis|clickhouse|influxdb2?|cassandra)(\/|$)|pgdata|^\/data\/db$|search\/data$/;
const databaseImage = /(^|\/)(postgres|postgis|timescaledb|mysql|mariadb|mongo|redis|valkey)(:|@|$)/;

function holdsDatabase(lrp: Writer, { path, sidecar }: DataPlace): boolean {
  const { image } = lrp.sidecars?.find(({ name }) => name === sidecar) ?? lrp;
  return databasePath.test(path) || (databaseImage.test(image) && path.endsWith('/data'));
}

/**
 * Throws if more instances would write to an unshared mount than before.
 * @param earlier the service as it runs, and as its application last deployed it
 */
export function refuseSecondWriter(
  state: ClusterState,
  next: Writer,
  earlier: readonly (Writer | undefined)[] = [],
): void {
  const count = maxInstancesOf(next);
  if (count < 2) return;
  const isNew = (place: DataPlace) => earlier.every((lrp) => !lrp || knownWriters(state, lrp, place) < count);

  const refused = unsharedMounts(state, next).filter(isNew);
  if (refused[0] !== undefined) throw refusal(state, next, refused[0], refused);

  // Until an update has succeeded, added instances may start with the previous definition, or be rolled back to it.
  const running = state.desired.get(next.guid)?.value;
  if (running === undefined || running.removedAt !== undefined || count <= maxInstancesOf(running)) return;
  const from = activeRollout(state, next.guid)?.change?.from;
  const previous = (from === undefined ? undefined : lrpAt(state, running, from)) ?? running;
  const sharedMounts = [...(running.sharedMounts ?? []), ...(next.sharedMounts ?? [])];
  const old = unsharedMounts(state, { ...previous, sharedMounts }).find(isNew);
  if (old === undefined) return;
  throw new SkepError(
    'InvalidRequest',
    `${count} instances of ${next.guid} could write to ${placeText(old)}, which its previous version mounts`,
    { field: 'instances', hint: 'finish the update first, then scale the service' },
  );
}

/** The service as its application last deployed it, which is what `skep start` returns to. */
export async function deployedWriter(
  context: ApiContext,
  lrp: DesiredLrp,
  signal: AbortSignal,
): Promise<Writer | undefined> {
  const { state } = context.replica;
  const application = state.applications.get(lrp.domain)?.value;
  if (application === undefined || lrp.instances > 0 || unsharedMounts(state, lrp).length === 0)
    return undefined;

  const { services } = await readRevision(context, application, application.history[0].number, signal);
  return services.find((service) => service.lrp.guid === lrp.guid)?.lrp;
}

function refusal(state: ClusterState, lrp: Writer, first: WrittenMount, all: readonly WrittenMount[]) {
  const paths = [...new Set([...(lrp.sharedMounts ?? []), ...all.map(({ path }) => path)])];
  const quoted = paths.map((path) => (/^[\w./-]+$/.test(path) ? path : JSON.stringify(path)));
  const flags = all.map(({ path }) => `--shared-mount ${shellWord(path)}`).join(' ');
  const command = state.desired.has(lrp.guid) ? `skep update ${lrp.guid}` : 'skep run …';

  const isDatabase = holdsDatabase(lrp, first);
  const otherFix = isDatabase
    ? 'run one instance, or give each its own volume (--volume-each, or x-skep: {each: true} on the volume)'
    : 'if the service only reads these files, add :ro to the mount';
  return new SkepError(
    'InvalidRequest',
    `${maxInstancesOf(lrp)} instances of ${lrp.guid} would write to ${placeText(first)}, which ${isDatabase ? 'would corrupt its database' : 'can corrupt its data'}`,
    {
      hint: [
        `${otherFix}. If ${isDatabase ? 'this is not a database' : 'the instances can safely share them'}, mark the mount as shared:`,
        `  in the Compose service:  x-skep: {sharedMounts: [${quoted.join(', ')}]}`,
        `  on the command line:     ${command} ${flags}`,
      ].join('\n'),
    },
  );
}

/**
 * Remembers the instance counts that a change gives up, so that the service can return to them. A database that is
 * scaled to one instance has been fixed, and cannot go back.
 */
export function withFormerWriters(state: ClusterState, before: DesiredLrp, next: DesiredLrp): DesiredLrp {
  const mounts = commonMounts(state, before);
  if (next === before || mounts.length === 0) return next;

  const { formerWriters = [], ...rest } = next;
  const counts = new Map(formerWriters.map(({ source, instances }) => [source, instances]));
  for (const place of mounts) {
    const instances = knownWriters(state, before, place);
    const kept = knownWriters(state, rest, place);
    const isShared = kept > 0 && before.sharedMounts?.includes(place.path) === true;
    if (kept === 1 && holdsDatabase(before, place)) counts.delete(place.source);
    else if (instances > Math.max(1, kept) && !isShared) counts.set(place.source, instances);
  }

  const remembered = [...counts]
    .map(([source, instances]) => ({ source, instances }))
    .slice(-formerWritersMax);
  return remembered.length === 0 ? rest : { ...rest, formerWriters: remembered };
}

const formerWritersMax = 64;

/** Reports the databases that an earlier release, a migration or a restore left with several writers. */
export function writerProblems(state: ClusterState): FoundProblem[] {
  const problems: FoundProblem[] = [];
  for (const { value: lrp } of state.desired.values()) {
    if (maxInstancesOf(lrp) < 2 || lrp.removedAt !== undefined) continue;
    const place = unsharedMounts(state, lrp).find((one) => holdsDatabase(lrp, one));
    if (place === undefined) continue;

    const { guid, autoscale } = lrp;
    const fix = autoscale ? `skep update ${guid} --no-autoscale -n 1` : `skep scale ${guid} 1`;
    problems.push(
      problem('lrp.writers', {
        subject: guid,
        short: `instances of ${guid} share one database's files`,
        text: `up to ${maxInstancesOf(lrp)} instances of ${guid} write to the database in ${placeText(place)}, which corrupts it`,
        hint: `run one instance, also in its Compose file if it has one: ${fix}`,
      }),
    );
  }
  return problems;
}
