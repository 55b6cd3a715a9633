/** Resolves a stream's target container. If there is none, the error explains the instance's state and what to do. */

import { upgradeActionSchema } from '../../api/auth/server-shapes.ts';
import type { StreamRequest } from '../../api/cells/cell-protocol.ts';
import { cellOfConsole } from '../../api/cells/console-shapes.ts';
import type { StreamQuery } from '../../api/endpoints.ts';
import { withSpans } from '../../api/moments.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { mayStartSlowly } from '../../model/compose-service.ts';
import { type CellId, instanceName, type Millis, type ProcessGuid, type TaskGuid } from '../../model/ids.ts';
import type { Task } from '../../model/task.ts';
import { cellWithFiles } from '../../store/core/container-files.ts';
import { lrpOf } from '../../store/core/definitions.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ActualSlots } from '../../store/core/versioned.ts';
import { hostShellIsOff, mayNotEnterHost } from '../../wording/cells/host-shell.ts';
import { explainInstance } from '../../wording/status/why-instance.ts';
import { explainTask } from '../../wording/status/why-task.ts';
import { requireSidecar } from '../../wording/workloads/sidecar-text.ts';
import { copyForwardRequest, indexToForwardTo } from '../copy-forward.ts';
import { noSuchCell, noSuchInstance, noSuchTask } from '../lookup.ts';

export interface StreamTarget {
  readonly cellId: CellId;
  readonly request: StreamRequest;
}

/** The caller, for the event log. */
export interface StreamCaller {
  readonly actor: string;
  /** The server that received the request. */
  readonly server: string;
  /** Whether the caller may open a shell on a host. */
  readonly mayEnterHost: boolean;
}

/** Stream kinds that can target a whole cell. */
const wholeCell: ReadonlySet<StreamQuery['kind']> = new Set([
  'stats',
  'console',
  'consoles',
  'doctor',
  'upgrade',
]);

type Call = StreamCaller & { readonly query: StreamQuery; readonly now: Millis };

/**
 * Throws `ResourceNotFound` for an unknown name, `NotRunning` when there is no container, and `InvalidRequest` for an
 * invalid request.
 */
export function streamTarget(
  state: ClusterState,
  query: StreamQuery,
  now: Millis,
  caller: StreamCaller,
): StreamTarget {
  checkQuery(query);
  const call = { ...caller, query, now };
  if (query.kind === 'console' && query.session !== undefined) {
    return cellTarget(state, cellOfConsole(query.session), call);
  }
  if (query.cell !== undefined) {
    if (query.kind === 'console') checkHostShell(state, query.cell, caller);
    return cellTarget(state, query.cell, call);
  }
  return query.task ? taskTarget(state, call) : instanceTarget(state, call);
}

function checkQuery(query: StreamQuery): void {
  const { kind, arg, watch, session, cell, target, user } = query;
  const argsFollow = query.argsFollow || query.processFollows;
  const refuse = (message: string, field: string, hint: string): never => {
    throw new SkepError('InvalidRequest', message, { field, hint });
  };
  if (argsFollow && (kind !== 'exec' || arg.length > 0)) {
    refuse(
      'argsFollow is only valid for exec and cannot be combined with arg',
      'argsFollow',
      'pass the arguments in the arg parameter',
    );
  }
  if (query.sidecar !== undefined && (query.task || !['logs', 'exec', 'copyIn', 'copyOut'].includes(kind))) {
    refuse(
      'sidecars only support logs, exec and file copies, and tasks have no sidecars',
      'sidecar',
      'for a shell: skep exec -it web/0:NAME',
    );
  }
  if (kind === 'exec' && arg.length === 0 && !argsFollow) {
    refuse('exec requires a command', 'arg', 'specify the command after "--": skep exec web/0 -- sh');
  }
  if (kind === 'console' && watch && session === undefined) {
    refuse(
      'watching a console requires an existing session',
      'session',
      "specify a session from 'skep console ls'",
    );
  }
  if (kind === 'upgrade' && !upgradeActionSchema.safeParse(arg[0]).success) {
    refuse(
      'an upgrade requires exactly one action',
      'arg',
      `one of ${upgradeActionSchema.options.join(', ')}`,
    );
  }
  if (kind === 'upgrade' && cell === undefined) {
    refuse('an upgrade requires a host', 'cell', "specify a host listed by 'skep hosts'");
  }
  if (kind === 'doctor' && cell === undefined) {
    refuse("'skep doctor' requires a host, not an instance", 'cell', 'specify the host: cell=host-a');
  }
  if (cell === undefined) return;
  if (kind === 'console' && (arg.length > 0 || user !== undefined)) {
    refuse(
      "a host shell always runs the login shell as the agent's user",
      'arg',
      'run your command inside the shell',
    );
  }
  if (!wholeCell.has(kind)) {
    refuse(`${kind} requires an instance, not a host`, 'cell', 'use NAME/INDEX, such as web/0');
  }
  if (target !== '') {
    refuse('cannot specify both a host and an instance', 'target', 'specify either a host or an instance');
  }
}

/** Throws `Unauthorized` unless both the caller's roles and the cell's settings allow a host shell. */
function checkHostShell(state: ClusterState, cell: string, { mayEnterHost }: StreamCaller): void {
  const presence = state.cells.get(cell as CellId)?.value;
  if (presence === undefined) return;
  if (!mayEnterHost) throw mayNotEnterHost(cell);
  if (presence.hostShell !== true) throw hostShellIsOff(cell);
}

/** Resolves a stream that targets a whole cell. */
function cellTarget(state: ClusterState, cell: string, call: Call): StreamTarget {
  const presence = state.cells.get(cell as CellId);
  if (presence === undefined) throw noSuchCell(state, cell);
  return { cellId: presence.value.cellId, request: requestOf(call, undefined, undefined) };
}

function instanceTarget(state: ClusterState, call: Call): StreamTarget {
  const { query, now } = call;
  const { guid, index } = parseInstance(query.target);
  const slots = state.actual.get(guid)?.get(index);
  const lrp = named(slots, query) ?? chosen(slots, query.kind);
  const stoppedOn = query.kind === 'copyOut' && lrp?.state !== 'RUNNING' && cellWithFiles(state, guid, index);
  if (stoppedOn) {
    const request = copyForwardRequest('copyOut', query, '');
    return {
      cellId: stoppedOn,
      request: request.kind === 'copyOut' ? { ...request, stopped: { guid, index } } : request,
    };
  }
  if (lrp === undefined) throw noSuchInstance(state, guid, index);
  if (isAnother(lrp, query)) {
    throw new SkepError('ResourceNotFound', `this instance of ${query.target} has been replaced`, {
      hint: `skep logs ${query.target}`,
    });
  }
  // The previous container may have had a different definition.
  if (query.sidecar !== undefined && !query.previous)
    requireSidecar(query.target, lrpOf(state, lrp) ?? {}, query.sidecar);
  const { cellId, instanceGuid } = lrp;
  const crashedOn = (lrp.state === 'COMPLETED' ? lrp.completed : lrp.crashes?.at(-1))?.cellId;
  if (query.previous && crashedOn !== undefined && crashedOn !== cellId && state.cells.has(crashedOn))
    return { cellId: crashedOn, request: requestOf(call, '', { guid, index }) };
  const claimed = cellId !== undefined && instanceGuid !== undefined;
  // Allow access before RUNNING to debug what can block startup for good, such as a VPN sidecar or a migration.
  const defined = lrpOf(state, lrp);
  const mayBlock = query.sidecar !== undefined || (defined !== undefined && mayStartSlowly(defined));
  if (claimed && (lrp.state === 'RUNNING' || query.kind === 'logs' || mayBlock)) {
    return { cellId, request: requestOf(call, instanceGuid, { guid, index }) };
  }
  const last = query.kind === 'logs' ? (crashedOn ?? lastCell(state, guid, index)) : undefined;
  if (last !== undefined && state.cells.has(last))
    return { cellId: last, request: requestOf(call, '', { guid, index }) };
  throw notRunning(state, lrp, now);
}

/** A port forward may target a whole LRP. Returns the query with a specific instance chosen. */
export function withChosenInstance(state: ClusterState, query: StreamQuery): StreamQuery {
  const { kind, task, target } = query;
  if (kind !== 'forward' || task || !/^[a-zA-Z0-9_-]+$/.test(target)) return query;
  return { ...query, target: instanceName(target, indexToForwardTo(state, target as ProcessGuid)) };
}

function parseInstance(target: string): { guid: ProcessGuid; index: number } {
  const match = /^([a-zA-Z0-9_-]+)\/(0|[1-9]\d{0,8})$/.exec(target);
  if (match === null) {
    throw new SkepError('InvalidRequest', `target: invalid instance name "${target.slice(0, 200)}"`, {
      field: 'target',
      hint: 'use NAME/INDEX, such as web/0',
    });
  }
  return { guid: match[1] as ProcessGuid, index: Number(match[2]) };
}

/** Finds the record by instance guid, since several instances can share a name. */
function named(slots: ActualSlots | undefined, { kind, instanceGuid }: StreamQuery): ActualLrp | undefined {
  if (kind !== 'logs' || instanceGuid === undefined) return undefined;
  return [slots?.ordinary, slots?.evacuating, slots?.suspect]
    .map((record) => record?.value)
    .find((lrp) => lrp?.instanceGuid === instanceGuid);
}

/**
 * True if the requested instance was replaced. A crashed record has no guid, and its last log is still the requested
 * one.
 */
const isAnother = (lrp: ActualLrp, { kind, instanceGuid, previous }: StreamQuery): boolean =>
  kind === 'logs' &&
  !previous &&
  instanceGuid !== undefined &&
  lrp.instanceGuid !== undefined &&
  lrp.instanceGuid !== instanceGuid;

/** Prefers the ordinary record, falling back to another at the same index that has a container. */
function chosen(slots: ActualSlots | undefined, kind: StreamQuery['kind']): ActualLrp | undefined {
  const ordinary = slots?.ordinary?.value;
  if (ordinary?.state === 'RUNNING') return ordinary;
  const others = [slots?.evacuating?.value, slots?.suspect?.value];
  const running = others.find((lrp) => lrp?.state === 'RUNNING');
  if (kind === 'logs' && ordinary?.state === 'CLAIMED' && slots?.evacuating === undefined) return ordinary;
  return running ?? ordinary ?? others.find((lrp) => lrp !== undefined);
}

/** Finds the cell where the instance last ran, from the event log. It may still have the crashed container. */
function lastCell(state: ClusterState, guid: ProcessGuid, index: number): CellId | undefined {
  const subject = instanceName(guid, index);
  let last: CellId | undefined;
  for (const event of state.events.values()) {
    const ran = event.type === 'instance.running' || event.type === 'instance.crashed';
    if (ran && event.subject === subject && event.cellId !== undefined) last = event.cellId as CellId;
  }
  return last;
}

function notRunning(state: ClusterState, lrp: ActualLrp, now: Millis): SkepError {
  const name = instanceName(lrp.guid, lrp.index);
  const { summary, hint } = explainInstance(state, lrp, undefined, now);
  return new SkepError('NotRunning', `${name} is not running: it ${withSpans(summary, now)}`, {
    hint: hint ?? `wait for the instance to start. To check its status: skep ps ${lrp.guid}`,
  });
}

function taskTarget(state: ClusterState, call: Call): StreamTarget {
  const { query, now } = call;
  const task = state.tasks.get(query.target as TaskGuid)?.value;
  if (task === undefined) throw noSuchTask(state, query.target);
  if (task.interactive === true && query.kind === 'logs') {
    throw new SkepError('InvalidRequest', `task "${task.guid}" has no logs because it was run with -i`, {
      hint: 'its output was only sent to the terminal that started it',
    });
  }
  const { cellId, attempt } = task;
  const started = cellId !== undefined && attempt !== undefined;
  if (started && (task.state === 'RUNNING' || query.kind === 'logs')) {
    return { cellId, request: requestOf(call, attempt, undefined) };
  }
  throw taskNotRunning(state, task, now);
}

function taskNotRunning(state: ClusterState, task: Task, now: Millis): SkepError {
  const { summary, hint } = explainTask(state, task);
  const advice =
    task.state === 'PENDING'
      ? 'wait for the task to start. To check its status: skep task ls'
      : 'tasks run only once, so start a new one';
  return new SkepError('NotRunning', `task "${task.guid}" is not running: it ${withSpans(summary, now)}`, {
    hint: hint ?? advice,
  });
}

type Instance = { readonly guid: string; readonly index: number };

/** @param instanceGuid undefined for a whole cell */
function requestOf(
  call: Call,
  instanceGuid: string | undefined,
  instance: Instance | undefined,
): StreamRequest {
  const { query } = call;
  const about = instanceGuid === undefined ? {} : { instanceGuid };
  switch (query.kind) {
    case 'logs':
      return logsRequest(query, instanceGuid ?? '', instance);
    case 'exec':
      return {
        kind: 'exec',
        instanceGuid: instanceGuid ?? '',
        ...sidecarOf(query),
        args: query.arg,
        tty: query.tty,
        stdin: query.stdin,
        ...terminalOf(query),
      };
    case 'attach':
      return { kind: 'attach', instanceGuid: instanceGuid ?? '', stdin: query.stdin };
    case 'copyIn':
    case 'copyOut':
    case 'forward':
      return copyForwardRequest(query.kind, query, instanceGuid ?? '');
    case 'stats':
      return { kind: 'stats', ...about };
    case 'consoles':
      return { kind: 'consoles', ...about };
    case 'upgrade':
      return { kind: 'upgrade', action: upgradeActionSchema.parse(query.arg[0]), by: call.actor };
    case 'doctor':
      return { kind: 'doctor' };
    case 'console':
      return {
        kind: 'console',
        instanceGuid: instanceGuid ?? '',
        watch: query.watch,
        args: query.arg,
        by: call.actor,
        via: call.server,
        ...(query.cell === undefined ? {} : { host: true }),
        mayEnterHost: call.mayEnterHost,
        ...(query.session === undefined ? {} : { session: query.session }),
        ...terminalOf(query),
      };
  }
}

function logsRequest(
  query: StreamQuery,
  instanceGuid: string,
  instance: Instance | undefined,
): StreamRequest {
  return {
    kind: 'logs',
    instanceGuid,
    follow: query.follow,
    previous: query.previous || instanceGuid === '',
    ...(query.tail === undefined ? {} : { tail: query.tail }),
    ...(query.since === undefined ? {} : { since: query.since }),
    ...(instance === undefined ? {} : { instance }),
    ...sidecarOf(query),
  };
}

const sidecarOf = ({ sidecar }: StreamQuery) => (sidecar === undefined ? {} : { sidecar });

function terminalOf({ user, columns, rows }: StreamQuery) {
  return {
    ...(user === undefined ? {} : { user }),
    ...(columns === undefined || rows === undefined ? {} : { size: { columns, rows } }),
  };
}
