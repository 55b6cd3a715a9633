/** Reports cells that are lost (alone or with their zone), unreachable from other hosts, or draining. */

import type { AwayCell } from '../../api/cells/cell-shapes.ts';
import {
  type FoundProblem,
  problem,
  type Sentence,
  sharingLine,
  someNames,
  withCommand,
} from '../../api/status/problem.ts';
import { wayText } from '../../base/core/advice.ts';
import { plural } from '../../base/core/text.ts';
import { spanOf } from '../../base/core/words.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import { stormsOf } from '../../model/roster.ts';
import { movableWork } from '../../store/core/every-cell.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { reinstallHint, unsupportedText } from '../../wording/release-text.ts';
import { awayCells, haveTimeToReturn, isAwaitedCell } from '../away-cells.ts';

export function zoneProblems(state: ClusterState, now: Millis): FoundProblem[] {
  const roster = state.roster?.value;
  return stormsOf(roster)
    .filter(({ lost }) => !haveTimeToReturn(state, lost, now))
    .map(({ zone, lost, ofCells }) => {
      const command = ['brain', 'confirm-loss'];
      const hint = wayText({ text: 'If the hosts are permanently gone', command });
      return problem('zone.lost', {
        subject: zone,
        since: Math.min(...lost.flatMap((cellId) => roster?.cells[cellId]?.lostAt ?? [])),
        short: `rescheduling paused for zone ${zone}`,
        text: `${lost.length} of ${ofCells} hosts in zone ${zone} went down at once (${someNames(lost)}): rescheduling is paused while Skep waits for them`,
        hint,
        ways: [
          { text: 'power on the hosts, or check their network connections' },
          {
            text: 'if the hosts are permanently lost, reschedule their instances',
            command,
            loses: 'any containers still running there',
          },
        ],
        tail: `. ${hint}`,
      });
    });
}

export const unsupportedHostProblems = (versions: ReadonlyMap<CellId, string>): FoundProblem[] =>
  [...versions].map(([host, version]) =>
    problem('cell.unsupported', {
      subject: host,
      short: `${host} is too old`,
      text: unsupportedText(`host ${host}`, version),
      hint: reinstallHint,
    }),
  );

interface Lost {
  readonly cellId: CellId;
  /** Absent until the brain has recorded the loss. */
  readonly lostAt?: AwayCell['lostAt'];
}

const startIt = 'power it on, or check its network';

/**
 * A lost cell remains a single problem until it returns. Only the message changes as its work is replaced.
 * @param refused the hosts that are running, but whose release is too old
 */
export function lostCellProblems(
  state: ClusterState,
  now: Millis,
  refused: ReadonlyMap<CellId, string> = new Map(),
): FoundProblem[] {
  const lost = new Map<CellId, Lost>();
  for (const cellId of state.counts.suspectsByCell.keys())
    if (!state.cells.has(cellId)) lost.set(cellId, { cellId });
  for (const cell of awayCells(state)) if (cell.drained === undefined) lost.set(cell.cellId, cell);
  const inStorm = new Set(stormsOf(state.roster?.value).flatMap((storm) => storm.lost));
  const phaseOf = ({ cellId }: Lost) => {
    if (refused.has(cellId)) return 'tooOld';
    const isAwaited = isAwaitedCell(state, cellId);
    if (isAwaited && haveTimeToReturn(state, [cellId], now)) return 'awaited';
    if (toReplace(state, cellId) > 0) return 'replacing';
    // Do not suggest forgetting a cell that Skep is still waiting for.
    return isAwaited || inStorm.has(cellId) || movableWork(state, cellId) > 0 ? 'waiting' : 'missed';
  };
  const sorted = [...lost.values()].sort((a, b) => (a.cellId < b.cellId ? -1 : 1));
  const phases = Object.groupBy(sorted, phaseOf);
  const { tooOld = [], replacing = [], awaited = [], waiting = [], missed = [] } = phases;
  const about = ({ cellId, lostAt }: Lost) => ({ subject: cellId, since: lostAt, short: `${cellId} down` });
  return [
    ...sharingLine('cell.lost', tooOld, about, (some) => ({
      text: `${namesOf(some)} cannot rejoin the cluster without an upgrade`,
      hint: reinstallHint,
    })),
    ...sharingLine('cell.lost', replacing, about, (some) => replacingText(state, some)),
    ...sharingLine('cell.lost', awaited, about, (some) => ({
      text: `not connected since the restore or recovery: ${namesOf(some)}. Nothing is scheduled there, and ${
        some.some(({ cellId }) => inStorm.has(cellId))
          ? 'so many hosts are down that their workloads are only replaced after you run: skep brain confirm-loss'
          : 'existing workloads are replaced after two minutes'
      }`,
      hint: startIt,
      tail: '',
    })),
    ...sharingLine('cell.lost', waiting, about, (some) => ({ text: awayText(some, now), hint: startIt })),
    ...sharingLine('cell.lost', missed, about, (some, { cellId }) => {
      const command = ['host', 'forget', cellId];
      const forget = wayText({ text: `If ${cellId} is permanently gone`, command });
      const ways = [
        { text: startIt },
        {
          text: 'remove the host from the list if it is permanently lost',
          command,
          loses: 'its labels and host list entry',
        },
      ];
      return { text: awayText(some, now), hint: `${startIt}. ${forget}`, ways, tail: `. ${forget}` };
    }),
  ];
}

const namesOf = (cells: readonly Lost[]): string => someNames(cells.map(({ cellId }) => cellId));

/** Counts a cell's suspect instances, except those of global services, which wait for it to return. */
function toReplace({ counts, everyCellLrps, claimsByCell }: ClusterState, cellId: CellId): number {
  const suspects = counts.suspectsByCell.get(cellId) ?? 0;
  if (suspects === 0 || everyCellLrps.size === 0) return suspects;
  const claims = [...(claimsByCell.get(cellId)?.values() ?? [])];
  return claims.filter(({ slot, guid }) => slot === 'suspect' && !everyCellLrps.has(guid)).length;
}

function replacingText(state: ClusterState, cells: readonly Lost[]): Sentence {
  const count = cells.reduce((sum, { cellId }) => sum + toReplace(state, cellId), 0);
  const what = `${plural(count, 'instance')} on lost ${cells.length === 1 ? 'host' : 'hosts'} ${namesOf(cells)}`;
  const text = `${what}: ${count === 1 ? 'its replacement is' : 'their replacements are'} not running yet`;
  return {
    text,
    hint: `${startIt}. To see why a replacement is waiting: skep why NAME`,
    ways: [{ text: startIt }],
    tail: '',
  };
}

function awayText(cells: readonly Lost[], now: Millis): string {
  const named = cells.map(({ cellId, lostAt }) =>
    lostAt === undefined ? cellId : `${cellId} for ${spanOf(now - lostAt)}`,
  );
  return `${cells.length === 1 ? '1 host is' : `${cells.length} hosts are`} down: ${someNames(named)}`;
}

/** @param unreached for each host, the hosts that cannot reach it, or undefined if all hosts avoid it */
export function reachProblems(
  { cells }: ClusterState,
  unreached: ReadonlyMap<CellId, readonly CellId[] | undefined> = new Map(),
): FoundProblem[] {
  const present = [...unreached].filter(([cellId]) => cells.has(cellId));
  return present
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([cellId, askers]) => {
      const hint = `check the network and firewall on ${cellId}, then log in to ${cellId} and run: skep doctor`;
      if (askers === undefined) {
        const text = `other hosts cannot reach ${cellId}, so they are not sending traffic to its instances`;
        const short = `${cellId} is unreachable`;
        return problem('host.unreachable', { subject: cellId, severity: 'error', short, text, hint });
      }
      const short = `${cellId} is unreachable from ${someNames(askers.toSorted())}`;
      const text = `${short}, so connections from there to its instances may fail`;
      return problem('host.unreachable', { subject: cellId, severity: 'warning', short, text, hint });
    });
}

export function drainProblems({ cellSpecs, claimsByCell, tasksByCell }: ClusterState): FoundProblem[] {
  const draining = [...cellSpecs.values()].flatMap(({ value: { cellId, drain } }) => {
    const left = (claimsByCell.get(cellId)?.size ?? 0) + (tasksByCell.get(cellId)?.size ?? 0);
    return drain === undefined || left === 0 ? [] : [{ cellId, left, since: drain.at }];
  });
  return sharingLine(
    'cell.draining',
    draining,
    ({ cellId, since }) => ({ subject: cellId, since, short: `${cellId} is being drained` }),
    (some, first) =>
      withCommand(
        `being drained: ${someNames(some.map(({ cellId, left }) => `${cellId} (${left} left)`))}`,
        'host',
        'show',
        first.cellId,
      ),
  );
}
