/** Selects the logs that a search covers, and formats their names and gaps. */
import { instanceName } from '../../model/instance-name.ts';
import type { FoundLine, LogSearch, MissingLogs } from './log-search.ts';

/** How far out of order a container's stdout and stderr can reach its log. Anything more is a clock jump. */
export const disorderMs = 100;

export interface LogOwner {
  readonly kind: 'lrp' | 'task';
  readonly guid: string;
  readonly index: number;
  readonly sidecar?: string | undefined;
}

/** `web/2`, or the name of a task. */
export const ownerName = ({ kind, guid, index }: LogOwner): string =>
  kind === 'task' ? guid : instanceName(guid, index);

/** The log's display name, such as `web/2`, or `web/2:proxy` for a sidecar. */
export const logName = (log: LogOwner): string =>
  log.sidecar === undefined ? ownerName(log) : `${ownerName(log)}:${log.sidecar}`;

/** Logs with the same group share one `tail`. */
export const tailGroup = ({ tailEach }: LogSearch, log: LogOwner): string =>
  tailEach === true ? logName(log) : '';

/** Whether the owner matches the search's name and kind filters. */
export function isNamed({ lrp, task, kind }: LogSearch, owner: LogOwner): boolean {
  if (kind !== undefined && kind !== owner.kind) return false;
  if (lrp === undefined && task === undefined) return true;
  const names = (owner.kind === 'lrp' ? lrp : task) ?? [];
  return names.includes(owner.guid) || names.includes(ownerName(owner));
}

export const isMark = ({ stream }: Pick<FoundLine, 'stream'>): boolean =>
  stream === 'gap' || stream === 'dropped';

type TimeOf = (at: number) => string;

function periodText(from: number | undefined, to: number | undefined, timeOf: TimeOf): string {
  if (from === undefined) return to === undefined ? '' : ` before ${timeOf(to)}`;
  if (to === undefined) return ` since ${timeOf(from)}`;
  return timeOf(from) === timeOf(to) ? ` at ${timeOf(to)}` : ` from ${timeOf(from)} to ${timeOf(to)}`;
}

/** Returns text such as `logs for web/2 on host-b before 03:12:00 are missing: …`. Escape it before display. */
export function missingText({ reason, cellId, name, from, to, text }: MissingLogs, timeOf: TimeOf): string {
  const lines = `logs ${name === undefined ? '' : `for ${name} `}on ${cellId}${periodText(from, to, timeOf)}`;
  if (reason === 'clock') return `${lines} may be out of order: ${text}`;
  return `${lines} ${reason === 'limit' ? 'are' : 'may be'} missing: ${text}`;
}

/** `web/2 from 03:12:00 to 03:12:09: lines may be missing here: …`. Escape it before you show it. */
export const markText = (name: string, { from, at, text }: FoundLine, timeOf: TimeOf): string =>
  `${name}${periodText(from ?? at, at, timeOf)}: ${text}`;
