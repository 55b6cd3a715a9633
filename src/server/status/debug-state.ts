/**
 * Dumps this server's records in pages, for bug reports and for loading into the simulation. The dump includes LRP
 * environment variables.
 */

import { withoutNotes } from '../../model/cell.ts';
import { shownUrl } from '../../model/step-tree.ts';
import { withoutValues } from '../../rules/hidden-values.ts';
import {
  eventPrefix,
  leaderKey,
  parseKey,
  quorumKey,
  rebalanceKey,
  restoredKey,
  rosterKey,
  settingsKey,
  trustKey,
} from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { Versioned } from '../../store/core/versioned.ts';
import { currentState, type Handler } from '../context.ts';
import { keysInOrder, pageOf } from '../paging.ts';

/**
 * Sorted by key. Each page names its revision. If the cluster changes in between, the pages show different revisions.
 */
export const debugState: Handler<'debugState'> = async (context, { query }, call) => {
  const state = await currentState(context, call.signal);
  const page = pageOf(entries(state, query.after), query.limit, (row) => row);
  const { clusterId, server, clock } = context;
  return { v: 1, clusterId, server, at: clock.now(), revision: state.revision, ...page };
};

interface Row {
  readonly key: string;
  readonly value: unknown;
}

function* entries(state: ClusterState, after: string | undefined): Generator<readonly [string, Row]> {
  for (const key of keysInOrder(() => keysOf(state), after)) {
    const value = valueAt(state, key);
    if (value !== undefined) yield [key, { key, value }];
  }
}

/** The keys of all records that can be read. */
function* keysOf(state: ClusterState): Generator<string> {
  for (const map of [
    state.desired,
    state.rollouts,
    state.imageWatches,
    state.tasks,
    state.cells,
    state.cellSpecs,
    state.domains,
    state.servers,
    state.revoked,
    state.strays,
    state.strayEnds,
    state.applications,
    state.alertChannels,
    state.sinks,
    state.follows,
    state.schedules,
    state.volumes.all,
    ...state.volumes.discards.values(),
  ]) {
    for (const { key } of map.values()) yield key;
  }
  for (const indexes of state.actual.values()) {
    for (const { ordinary, suspect, evacuating } of indexes.values()) {
      for (const record of [ordinary, suspect, evacuating]) if (record !== undefined) yield record.key;
    }
  }
  for (const id of state.events.keys()) yield `${eventPrefix}${id}`;
  if (state.leader !== undefined) yield leaderKey;
  if (state.settings !== undefined) yield settingsKey;
  if (state.roster !== undefined) yield rosterKey;
  if (state.rebalance !== undefined) yield rebalanceKey;
  if (state.restored !== undefined) yield restoredKey;
  if (state.quorum !== undefined) yield quorumKey;
  if (state.trust !== undefined) yield trustKey;
  for (const record of [state.alertMutes, state.alertState]) if (record !== undefined) yield record.key;
}

function valueAt(state: ClusterState, text: string): unknown {
  const key = parseKey(text);
  if (key?.kind === 'event') return state.events.get(key.id);
  // Omit driver options and backup commands, which are not needed here and may contain passwords.
  if (key?.kind === 'volume') return withoutValues(state.volumes.all.get(text)?.value);
  const follow = key?.kind === 'follow' ? state.follows.get(key.name)?.value : undefined;
  // Error details may quote files from the repository.
  if (follow !== undefined) return { ...follow, head: follow.head && { ...follow.head, details: [] } };
  const application = key?.kind === 'application' ? state.applications.get(key.name)?.value : undefined;
  if (application?.staging) return { ...application, staging: { ...application.staging, hash: '' } };
  const task = key?.kind === 'task' ? state.tasks.get(key.guid)?.value : undefined;
  if (task?.completionCallbackUrl)
    return { ...task, completionCallbackUrl: shownUrl(task.completionCallbackUrl) };
  return key === undefined ? undefined : recordAt(state, key)?.value;
}

function recordAt(
  state: ClusterState,
  key: Exclude<ReturnType<typeof parseKey>, undefined | { kind: 'event' }>,
): Versioned<unknown> | undefined {
  switch (key.kind) {
    case 'desired':
      return state.desired.get(key.guid);
    case 'rollout':
      return state.rollouts.get(key.guid);
    case 'imageWatch':
      return state.imageWatches.get(key.guid);
    case 'actual':
      return state.actual.get(key.guid)?.get(key.index)?.[key.slot];
    case 'task':
      return state.tasks.get(key.guid);
    case 'presence': {
      const record = state.cells.get(key.cellId);
      return record && { ...record, value: withoutNotes(record.value) };
    }
    case 'cellSpec':
      return state.cellSpecs.get(key.cellId);
    case 'domain':
      return state.domains.get(key.name);
    case 'application':
      return state.applications.get(key.name);
    case 'alertChannel':
      return state.alertChannels.get(key.name);
    case 'alertMutes':
    case 'alertState':
      return state[key.kind];
    case 'sink':
      return state.sinks.get(key.name);
    case 'schedule':
      return state.schedules.get(key.name);
    case 'discard':
      return state.volumes.discards.get(key.cellId)?.get(key.id);
    case 'server':
      return state.servers.get(key.server);
    case 'revoked':
      return state.revoked.get(key.serial);
    case 'leader':
      return state.leader;
    case 'settings':
      return state.settings;
    case 'roster':
      return state.roster;
    case 'rebalance':
      return state.rebalance;
    case 'trust':
      return state.trust;
    case 'strays':
      return state.strays.get(key.cellId);
    case 'strayEnd':
      return state.strayEnds.get(key.guid);
    case 'restored':
      return state.restored;
    case 'quorum':
      return state.quorum;
    default:
      return undefined;
  }
}

export const debugHandlers = { debugState };
