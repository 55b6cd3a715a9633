/** The `skep status` handler. It reads from the replica, so it works without quorum. */

import { problemLines, problemList } from '../../api/status/problem.ts';
import { problemKinds } from '../../api/status/problem-codes.ts';
import type { Headline, Problem, Status } from '../../api/status/status-shapes.ts';
import type { Millis } from '../../model/ids.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { countedNotes, firstLine } from '../../wording/status/first-line.ts';
import { isAsleep } from '../../wording/workloads/autoscale-text.ts';
import { verdictSummaries } from '../applications/verdict/reports.ts';
import { awayCells, unheardRunning } from '../away-cells.ts';
import { hasSomethingToLose, lossOf } from '../backups/core/problems.ts';
import { type ApiContext, currentState, type Handler } from '../context.ts';
import { isLeaderless, serverHealth } from '../quorum/server-health.ts';
import { quorumView } from '../quorum/servers.ts';
import { realLrpCount, uncounted } from '../rehearsals/problems.ts';
import { failedLately } from '../workloads/problems.ts';
import { singleLines, withCauses } from './by-cause.ts';
import { calmTexts } from './core/calm.ts';
import { statusNotes } from './notes.ts';
import { findProblems } from './problems.ts';
import { runningChanges } from './running-changes.ts';

const corruptMax = 100;

const version: Handler<'version'> = (context) =>
  Promise.resolve({ version: context.version, api: 1, server: context.server });

export const status: Handler<'status'> = async (context, _input, call) => {
  const state = await currentState(context, call.signal);
  const health = await serverHealth(context, state, call.signal);
  const now = context.clock.now();
  const all = findProblems(context, state, health, now);
  const found = withCauses(
    state,
    all.filter(({ code }) => problemKinds[code].isNotice !== true),
    now,
  );
  const notices = all.filter(({ code }) => problemKinds[code].isNotice === true);
  const problems = problemList(found);
  const real = uncounted(state);
  const leader = isLeaderless(health.statuses) ? undefined : state.leader?.value;
  const away = awayCells(state);
  const engineDown = [...state.cells.values()].filter(({ value }) => !value.engine.ok);
  const { tasksPending, tasksRunning, tasksCompleted } = state.counts;
  const survives = survivesOf(context, state);
  const rebalance = rebalanceOf(state);
  const lost = away.filter(({ drained }) => drained === undefined);
  return {
    clusterId: context.clusterId,
    server: context.server,
    version: context.version,
    now,
    revision: state.revision,
    stale: context.replica.staleReason ?? '',
    ...(leader && { leader: { server: leader.server, since: leader.since, raftTerm: leader.raftTerm } }),
    servers: health.servers,
    cells: { present: state.cells.size, engineDown: engineDown.length, lost: lost.length },
    lrps: countLrps(real),
    tasks: { pending: tasksPending, running: tasksRunning, completed: tasksCompleted },
    ...(state.applications.size > 0 && { applications: state.applications.size }),
    corrupt: [...state.corrupt].slice(0, corruptMax).map(([key, reason]) => ({ key, reason })),
    ...(survives === undefined ? {} : { survives }),
    ...verdictSummaries(context, health),
    ...(hasSomethingToLose(state) && { totalLoss: lossOf(state, now).text }),
    ...(rebalance === undefined ? {} : { rebalance }),
    ...(state.quorum === undefined ? {} : { quorum: quorumView(state.quorum.value) }),
    verdict: verdictOf(real, problems, survives, now),
    changes: runningChanges(state),
    problems: problemLines(found),
    problemList: problems,
    singleProblems: singleLines(found, problems),
    ...statusNotes(real, away, now, notices, countedNotes(found)),
  };
};

function verdictOf(
  state: ClusterState,
  problems: readonly Problem[],
  survives: Status['survives'],
  now: Millis,
): Headline {
  const autoscaled = [...state.autoscaleLrps].flatMap((guid) => state.desired.get(guid)?.value ?? []);
  const calm = calmTexts({
    wanted: state.counts.lrpsWanted,
    known: realLrpCount(state),
    starting: state.lrpWatch.at(now).starting,
    asleep: autoscaled.filter(isAsleep).length,
    hasCompleted: state.counts.completed > 0,
    cells: state.cells.size,
    tasks: state.tasks.size,
    survives,
  });
  const verdict = firstLine(problems, calm);
  // A failed task whose log was read is no longer a problem, but its row stays flagged.
  return failedLately(state, now).length === 0
    ? verdict
    : { ...verdict, lists: { ...verdict.lists, tasks: 'bad' } };
}

/** Computed periodically, so the cached result may predate the first cell. */
function survivesOf(context: ApiContext, state: ClusterState): Status['survives'] {
  const last = context.survives();
  if (last === undefined || (last.cellCount === 0 && state.cells.size > 0)) return undefined;
  return context.monitor.withImageRisks(last);
}

function rebalanceOf(state: ClusterState): Status['rebalance'] {
  if (state.rebalance === undefined) return undefined;
  const { by, at, asked, moves } = state.rebalance.value;
  return { by, at, asked, left: moves.length };
}

function countLrps(state: ClusterState): Status['lrps'] {
  const { instancesDesired, instancesRunning, crashed, completed, suspect, unplaced } = state.counts;
  const unheard = unheardRunning(state);
  return {
    desired: realLrpCount(state),
    instancesDesired: Math.max(0, instancesDesired - completed),
    ...(completed > 0 && { completed }),
    instancesRunning: instancesRunning - unheard,
    unplaced: unplaced.size,
    crashed,
    suspect: suspect + unheard,
  };
}

export const statusHandlers = { version, status };
