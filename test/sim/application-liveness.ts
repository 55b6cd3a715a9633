/** Checks that the leader's loops finish their work after the last fault. Reads the store directly, not a replica. */

import type { Application, Revision } from '../../src/model/application-record.ts';
import type { ClusterBackup } from '../../src/model/cluster-backup.ts';
import type { Definition } from '../../src/model/definition.ts';
import type { Follow } from '../../src/model/follow.ts';
import type { ImageWatch } from '../../src/model/image-watch.ts';
import type { Route } from '../../src/model/route.ts';
import type { RouteCertificate } from '../../src/model/route-certificate.ts';
import type { Secret } from '../../src/model/secret.ts';
import { awaitsCallback } from '../../src/model/task-callback.ts';
import {
  applicationKey,
  clusterBackupKey,
  revisionKey,
  root,
  routeCertificateKey,
  sealedKey,
  secretKey,
} from '../../src/store/core/keys.ts';
import type { Cluster } from './cluster.ts';
import { laterFeed } from './images.ts';
import { rehearsalProblems } from './rehearsal-work.ts';
import { scheduleProblems } from './schedule-workload.ts';

function read<T>({ store }: Cluster, key: string): T | undefined {
  const record = store.get(key);
  return record && (JSON.parse(record.value) as T);
}

const list = <T>({ store }: Cluster, prefix: string): T[] =>
  store.list(root + prefix).map(({ value }) => JSON.parse(value) as T);

const lrpsOf = ({ checker }: Cluster) => [...checker.desired.values()];
const shopOf = (cluster: Cluster) => read<Application>(cluster, applicationKey('shop'));
const newestOf = (cluster: Cluster, name: string) =>
  read<Secret>(cluster, secretKey({ kind: 'secret', name }))?.versions[0].number;

export function hasFailedApply(cluster: Cluster): boolean {
  const apply = shopOf(cluster)?.apply;
  return apply?.endedAt !== undefined && apply.steps.some(({ state }) => state !== 'done');
}

/** The update for the newest version began, and was rolled back. */
export const hasFailedSecret = (cluster: Cluster): boolean =>
  list<Definition>(cluster, 'definition/reader/').some(
    ({ failed, secrets }) => failed !== undefined && secrets?.[0]?.version === newestOf(cluster, 'token'),
  );

export function applicationProblems(cluster: Cluster): string[] {
  if (!cluster.hasApplications) return [];
  return [
    applyProblems,
    secretProblems,
    autoscaleProblems,
    watchProblems,
    certificateProblems,
    scheduleProblems,
    callbackProblems,
    rehearsalProblems,
    followProblems,
    backupProblems,
  ].flatMap((of) => of(cluster));
}

const followProblems = (cluster: Cluster): string[] =>
  list<Follow>(cluster, 'follow/')
    .filter(
      ({ isDue, paused, head }) =>
        !paused && (isDue || !['applied', 'failed', 'refused'].includes(head?.state ?? '')),
    )
    .map(
      ({ name, head, failure }) => `the commit of ${name} has no result: ${JSON.stringify(failure ?? head)}`,
    );

function backupProblems(cluster: Cluster): string[] {
  const run = read<ClusterBackup>(cluster, clusterBackupKey)?.run;
  return run === undefined ? [] : [`the backup of the cluster is still at the step ${run.step}`];
}

const callbackProblems = ({ checker }: Cluster): string[] =>
  [...checker.tasks.values()]
    .filter((task) => awaitsCallback(task) && task.callbackError === undefined)
    .map(({ guid }) => `nobody has tried the callback of ${guid}`);

function applyProblems(cluster: Cluster): string[] {
  const shop = shopOf(cluster);
  if (shop !== undefined && shop.apply.endedAt === undefined) return ['the apply of shop continues'];
  if (hasFailedApply(cluster)) return ['the apply of shop has failed'];
  const isUp = shop !== undefined && shop.apply.kind !== 'down';
  const revision = isUp ? read<Revision>(cluster, revisionKey('shop', shop.history[0].number)) : undefined;
  const tell = (
    lrps: readonly Revision['services'][number]['lrp'][],
    routes: readonly Pick<Route, 'host'>[],
  ) =>
    [
      ...lrps.map(({ guid, image, instances }) => `${guid} ×${instances} of ${image}`),
      ...routes.map(({ host }) => `route ${host}`),
    ]
      .sort()
      .join(', ');
  const wanted = tell(revision?.services.map(({ lrp }) => lrp) ?? [], revision?.routes ?? []);
  const own = lrpsOf(cluster).filter(({ domain }) => domain === 'shop');
  const found = tell(own, list<Route>(cluster, 'route/'));
  return found === wanted ? [] : [`shop has [${found}] instead of [${wanted}]`];
}

/** An apply chooses the versions of its own secrets. */
function secretProblems(cluster: Cluster): string[] {
  const version = lrpsOf(cluster).find(({ guid }) => guid === 'reader')?.secrets?.[0]?.version;
  const newest = newestOf(cluster, 'token');
  return version === undefined || version === newest
    ? []
    : [`reader has version ${version} of its secret instead of ${newest}`];
}

/** Each container uses half a core. */
function autoscaleProblems(cluster: Cluster): string[] {
  return lrpsOf(cluster).flatMap(({ guid, instances, autoscale }) => {
    if (autoscale?.cpuPercent === undefined) return [];
    const needed = autoscale.cpuPercent < 50 ? autoscale.max : autoscale.min;
    return instances === needed ? [] : [`${guid} is scaled to ${instances} instead of ${needed}`];
  });
}

/**
 * The newer image must have been tried once. A fault may have failed the attempt, or kept Skep from pinning the first
 * image.
 */
function watchProblems(cluster: Cluster): string[] {
  const feed = lrpsOf(cluster).find(({ guid }) => guid === 'feed');
  if (feed === undefined) return [];
  const tries = list<Definition>(cluster, 'definition/feed/').filter(
    (one) => one.imageDigest === laterFeed.digest,
  );
  if (feed.imageDigest !== undefined)
    return tries.length === 1 ? [] : [`feed got its later image ${tries.length} times`];
  const isFound = list<ImageWatch>(cluster, 'image-watch/')[0]?.newer?.digest === laterFeed.digest;
  return isFound ? [] : ['the later image of feed is not found'];
}

function certificateProblems(cluster: Cluster): string[] {
  return list<Route>(cluster, 'route/').flatMap(({ host = '' }) => {
    const { held, renew } = read<RouteCertificate>(cluster, routeCertificateKey(host)) ?? {};
    const hasKey = cluster.store.get(sealedKey('certificate', host)) !== undefined;
    if (held?.hosts.includes(host) !== true || !hasKey) return [`${host} has no certificate`];
    return renew === true ? [`the certificate of ${host} is not renewed`] : [];
  });
}
