/** Decides whether an application survives a host failure. Plans, lists, problems and alerts all use this result. */

import type { FailoverVerdict } from '../../../api/failover/verdict.ts';
import { firstFew } from '../../../api/status/problem.ts';
import { exactSpan } from '../../../base/core/words.ts';
import type { CellId } from '../../../model/ids.ts';
import { isMirrored } from '../../../model/volume-protection.ts';
import { edgeHosts } from '../../../store/core/edge-hosts.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { type Cluster, type Finding, findingsAfterLoss, findingsAfterServerLoss } from './findings.ts';
import { verdictNotes } from './notes.ts';
import type { Parts } from './parts.ts';
import { restorePointLines } from './restore-points.ts';

export interface Judgement {
  readonly verdict: FailoverVerdict;
  readonly findings: readonly Finding[];
}

const listedMax = 20;

/**
 * Undefined if the application has no services to run.
 * @param lost the hosts that fail together. By default, each host fails alone
 */
export function judge(cluster: Cluster, parts: Parts, lost?: ReadonlySet<CellId>): Judgement | undefined {
  const { name, isRequested, application, services } = parts;
  if (services.length === 0) return undefined;

  const losses = lost ? [lost] : hostsToLose(cluster.state, parts).map((host) => new Set([host]));
  const all = (losses.length > 0 ? losses : [new Set<CellId>()]).flatMap((one) =>
    findingsAfterLoss(cluster, parts, one),
  );
  if (!lost && isRequested) all.push(...findingsAfterServerLoss(cluster, parts));
  const distinct = [...new Map(all.map((one) => [one.text, one])).values()];

  const obstacles = distinct.filter((one) => one.state === undefined);
  const findings = obstacles.length > 0 ? obstacles : distinct;
  const state = findings[0] === undefined ? 'protected' : (findings[0].state ?? 'unprotected');

  const volumes = parts.volumes
    .map(({ volume }) => volume)
    .filter(({ home }) => !lost || !home || lost.has(home));
  const maxLossMs = Math.max(
    0,
    ...volumes.map((one) => (isMirrored(one) ? 0 : (one.failover?.maxLossMs ?? 0))),
  );
  const cost =
    maxLossMs > 0
      ? `losing at most ${exactSpan(maxLossMs)} of writes`
      : `losing no ${volumes.length > 0 ? 'confirmed commits' : 'data'}`;

  const hosts = lost && [...lost].join(' and ');
  const lastDrill = application?.lastDrill;
  const summary = {
    protected: `${name} survives the loss of ${hosts ?? 'any one host'}, ${cost}`,
    pending: `${name} is not protected until Skep has synced and checked it. It then survives the loss of ${hosts ?? 'any one host'}, ${cost}`,
    unchecked: `${name} can be rescheduled, but has not been checked on other hosts`,
    unprotected: `${name} would not survive the loss of ${hosts ?? 'a host'}`,
  }[state];

  const restorePoints =
    lost || parts.isPlan ? [] : restorePointLines(cluster.state, parts).slice(0, listedMax);
  const verdict: FailoverVerdict = {
    state,
    isRequested,
    summary: lastDrill?.hasPassed === false ? `${summary}. Its last drill failed` : summary,
    ...(state !== 'unprotected' && { maxLossMs }),
    obstacles:
      state === 'pending' ? [] : findings.slice(0, listedMax).map(({ text, hint }) => ({ text, hint })),
    notes: isRequested ? verdictNotes(cluster.state, parts).slice(0, listedMax) : [],
    ...(restorePoints.length > 0 && { restorePoints }),
    ...(lastDrill && { lastDrill }),
  };
  return { verdict, findings };
}

/** A service with instances on many hosts fares the same whichever of them fails, so two are enough. */
function hostsToLose(state: ClusterState, { services, volumes, routes }: Parts): CellId[] {
  const hosts = [
    ...services.flatMap((service) => service.hosts.slice(0, 2)),
    ...volumes.flatMap(({ volume }) => volume.home ?? []),
    ...(routes.length > 0 ? edgeHosts(state) : []),
    // A service that is asleep or crashed has no host, but may be limited to any one of them.
    ...(services.some((service) => service.hosts.length === 0) ? firstFew(state.cells.keys()) : []),
  ];
  return [...new Set(hosts)];
}
