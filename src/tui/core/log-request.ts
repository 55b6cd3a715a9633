import type { ActualLrp } from '../../model/actual-lrp.ts';
import { neverRan } from '../../model/crash-cause.ts';
import { stateName } from '../../model/display-state.ts';
import { instanceName } from '../../model/instance-name.ts';
import { lastCrash } from '../../model/old-reason.ts';
import { lastCrashText } from '../../wording/workloads/crash-text.ts';
import type { LogLine } from './log-buffer.ts';
import { type LogBuffer, linesOf } from './log-buffer.ts';

/** A log shows this line for an instance that has no container now: its state, and why. */
export function instanceStateNote(instance: ActualLrp): string {
  const { guid, index, state, crashCount, placementError } = instance;
  const crashes =
    crashCount === 0 ? '' : `, ${crashCount} ${crashCount === 1 ? 'crash' : 'crashes'} in a row`;
  const reason =
    placementError?.message ?? (lastCrash(instance) === undefined ? undefined : lastCrashText(instance));
  const why = reason === undefined ? '' : `: ${reason}`;
  const name = instanceName(guid, index);
  const more = reason === undefined || mayHaveWritten(instance) ? '' : `; see ":why ${name}"`;
  return `-- ${name} has no container: ${stateName(state)}${crashes}${why}${more} --`;
}

/** Whether a crashed instance may have left output. One that could not be started has written nothing. */
export const mayHaveWritten = (instance: ActualLrp): boolean =>
  instance.crashCount > 0 && !neverRan(lastCrash(instance));

/** Specifies which output a logs page shows. */
export interface LogRequest {
  /** An LRP means all of its instances, also new ones. An instance is `web/0`, and a task is its guid. */
  readonly target: { readonly lrp: string } | { readonly instance: string } | { readonly task: string };
  /** Additional targets, whose lines are merged by time. */
  readonly beside?: readonly LogRequest['target'][] | undefined;
  /** The targets are all services of this application. */
  readonly application?: string | undefined;
  /** Limits the logs to this sidecar. Defaults to all containers. */
  readonly sidecar?: string | undefined;
  /** Only instances that run this definition. During an update, an instance and its replacement share a name. */
  readonly definition?: number | undefined;
  /** Number of recent lines to load initially per instance. */
  readonly tail: number;
  /** For panes: follows fewer instances, limits log floods and omits nonessential notes. */
  readonly isBrief?: true | undefined;
  /** The start time, in Unix milliseconds. */
  readonly since?: number | undefined;
  /** The output of the previous container, which crashed. */
  readonly previous: boolean;
}

/** Whether the request matches this instance of its LRP. */
export function isAsked({ target, definition }: LogRequest, instance: ActualLrp): boolean {
  if (definition !== undefined && (instance.definition ?? 1) !== definition) return false;
  return !('instance' in target) || target.instance === instanceName(instance.guid, instance.index);
}

// A logs page keeps its lines when its feed restarts after navigation or a refresh. The functions below request the
// missed lines and drop duplicates.

/** Lines from different cells arrive slightly out of order, so the last few seconds are reread. */
const overlapMs = 10_000;
/** The page's buffer capacity. In practice, `since` is the tighter limit. */
const resumeLines = 100_000;

/** For each source, the timestamp of its newest line and the text of every line with that timestamp. */
export type LogResume = ReadonlyMap<string, { readonly at: number; readonly texts: ReadonlySet<string> }>;

export function resumeOf(buffer: LogBuffer): LogResume {
  const newest = new Map<string, { at: number; texts: Set<string> }>();
  for (const { source, at, stream, text } of linesOf(buffer)) {
    if (stream === 'note') continue;
    const known = newest.get(source);
    if (known === undefined || at > known.at) newest.set(source, { at, texts: new Set([text]) });
    else if (at === known.at) known.texts.add(text);
  }
  return newest;
}

/** Returns a request that resumes after the buffered lines without a gap. Unchanged if the buffer is empty. */
export function requestAfter(request: LogRequest, buffer: LogBuffer): LogRequest {
  let newest = Number.NEGATIVE_INFINITY;
  for (const { at, stream } of linesOf(buffer)) if (stream !== 'note') newest = Math.max(newest, at);
  if (newest === Number.NEGATIVE_INFINITY || request.previous) return request;
  return { ...request, since: newest - overlapMs, tail: resumeLines };
}

/** Filters out duplicate lines. Once a source is past its `resume` timestamp, all its lines are new. */
export function freshLines(
  resume: LogResume,
  lines: readonly LogLine[],
): { readonly lines: readonly LogLine[]; readonly resume: LogResume } {
  if (resume.size === 0) return { lines, resume };
  const left = new Map(resume);
  const fresh = lines.filter(({ source, at, stream, text }) => {
    const known = stream === 'note' ? undefined : left.get(source);
    if (known === undefined) return true;
    if (at > known.at) left.delete(source);
    return at > known.at || (at === known.at && !known.texts.has(text));
  });
  return { lines: fresh, resume: left };
}
