/** The doctor's cluster-wide checks: the problem list, and the hosts' versions and clocks. */

import { atMost, type Check, check } from '../../api/status/doctor-shapes.ts';
import { countOf } from '../../api/status/problem.ts';
import type { ProblemCode } from '../../api/status/problem-codes.ts';
import type { Problem } from '../../api/status/status-shapes.ts';
import { plural } from '../../base/core/text.ts';
import { uncheckedText } from '../../model/quorum.ts';
import { type CellEngine, type ServerState, votesOf } from '../../wording/status/cluster-problems.ts';

export interface ClusterFacts {
  readonly problems: readonly Problem[];
  readonly servers: readonly (ServerState & { readonly version: string })[];
  readonly cells: readonly (CellEngine & { readonly version: string })[];
  /** How far each server's clock is ahead of this one. */
  readonly offsetsMs: readonly {
    readonly server: string;
    readonly offsetMs: number;
    readonly errorMs: number;
  }[];
}

/** The checks that are always shown, with their problem codes in priority order. */
const codesOf = {
  quorum: [
    'quorum.lost',
    'leader.slow',
    'state.stale',
    'leader.none',
    'server.silent',
    'server.peers',
    'servers.unknown',
  ],
  engines: ['cells.none', 'engine.down'],
  records: ['record.corrupt'],
} as const satisfies Record<string, readonly ProblemCode[]>;

export function clusterChecks(facts: ClusterFacts): Check[] {
  const { cells, problems } = facts;
  const byCode = Map.groupBy(problems, ({ code }) => code);
  const found = (id: keyof typeof codesOf): Check | undefined =>
    printed(id, codesOf[id].map((code) => byCode.get(code)).find((some) => some !== undefined) ?? [])[0];
  const fixed: readonly string[] = Object.values(codesOf).flat();
  return [
    found('quorum') ?? wholeQuorum(facts),
    ...offsets(facts),
    versions(facts),
    found('engines') ?? check('engines', 'ok', `responding on all connected hosts (${cells.length})`),
    found('records') ?? check('records', 'ok', 'all records are readable'),
    // Scripts rely on the exit status, so a failed task or a crashing LRP is only a warning here.
    ...[...byCode]
      .filter(([code]) => !fixed.includes(code))
      .flatMap(([code, some]) => printed(code, some))
      .map((one): Check => ({ ...one, verdict: 'warn' })),
  ];
}

const shownMax = 3;

/** Combines problems with the same code into one check. */
function printed(id: string, problems: readonly Problem[]): Check[] {
  const [first] = problems;
  if (first === undefined) return [];
  const more = countOf(problems.slice(shownMax));
  const texts = [
    ...problems.slice(0, shownMax).map(({ text }) => text),
    ...(more > 0 ? [`and ${more} more`] : []),
  ];
  return [check(id, first.severity === 'error' ? 'bad' : 'warn', texts.join('; '), first.hint)];
}

/** Warns about an etcd member whose agent has never run as a server. */
export const unjoinedCheck = (server: string): Check =>
  check(
    'join',
    'warn',
    'this host has not finished joining as a server',
    `open the etcd peer port (7402 by default) between this host and the other servers. To cancel the join: skep server rm ${server}`,
  );

/** Reports fault tolerance when there are no server problems. */
function wholeQuorum({ servers }: ClusterFacts): Check {
  const { voters, lost, spare } = votesOf(servers);
  // A server knows the health of the others only when Skep runs their etcd.
  if (lost.length > 0) return check('quorum', 'ok', 'the cluster has a leader; external etcd is not checked');

  const unchecked = uncheckedText(servers);
  if (unchecked !== undefined && spare === 0) {
    return check(
      'quorum',
      'warn',
      `the cluster has quorum, but its fault tolerance is unknown: ${unchecked}`,
      'make sure that the agent is running and up to date on every server: skep server ls',
    );
  }

  const tolerance =
    spare > 0 ? `can tolerate ${plural(spare, 'server failure')}` : 'cannot tolerate a server failure';
  const value = `${voters} of ${voters} servers are healthy; the cluster ${tolerance}`;
  if (voters === 2) {
    return check(
      'quorum',
      'warn',
      `${value}: with two servers, the cluster loses quorum if either one fails`,
      'add a third server: skep agent --join HOST:7400',
    );
  }
  return check('quorum', 'ok', value);
}

/**
 * Each server uses its own clock for leases and waiting times, and the event log is in order only when the clocks agree.
 */
function offsets({ offsetsMs }: ClusterFacts): Check[] {
  return offsetsMs.map(({ server, offsetMs, errorMs }) => {
    const sure = Math.max(0, Math.abs(offsetMs) - errorMs);
    const verdict = atMost(sure, { warn: 500, bad: 5_000 });
    const value = `${server} is ${Math.round(Math.abs(offsetMs))} ms ${offsetMs < 0 ? 'behind' : 'ahead'} (± ${Math.ceil(errorMs)} ms)`;
    return check(
      'clock.offset',
      verdict,
      value,
      'timedatectl set-ntp true   # on both hosts; then: chronyc makestep',
    );
  });
}

function versions({ servers, cells }: ClusterFacts): Check {
  const onlyCells = cells.filter(
    ({ cellId, version }) => !servers.some((one) => one.server === cellId && one.version === version),
  );
  // A host that is still joining has not reported a version.
  const all = [...servers, ...onlyCells].flatMap(({ version }) => (version === '' ? [] : version));
  const counts = new Map<string, number>();
  for (const version of all) counts.set(version, (counts.get(version) ?? 0) + 1);
  const value =
    [...counts].map(([version, count]) => `${version} on ${plural(count, 'host')}`).join(', ') || 'unknown';
  const verdict = counts.size <= 1 ? 'ok' : counts.size === 2 ? 'warn' : 'bad';
  return check(
    'versions',
    verdict,
    value,
    'upgrade all hosts to the same version by running ./install.sh on each in turn',
  );
}
