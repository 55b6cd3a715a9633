import { lastCrashText } from '../../api/workloads/crash-text.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { neverRan } from '../../model/crash-cause.ts';
import { instanceName } from '../../model/instance-name.ts';
import { lastCrash } from '../../model/old-reason.ts';
import type { LogLine } from './logs/log-buffer.ts';
import { type LogBuffer, linesOf } from './logs/log-buffer.ts';
import { stateName } from './subject.ts';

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

/** Which output a logs page wants. */
export interface LogRequest {
  /** An LRP means all of its instances, also new ones. An instance is `web/0`, and a task is its guid. */
  readonly target: { readonly lrp: string } | { readonly instance: string } | { readonly task: string };
  /** More targets. All lines are sorted by time. */
  readonly beside?: readonly LogRequest['target'][] | undefined;
  /** The targets are all services of this application. */
  readonly application?: string | undefined;
  /** Only this sidecar. Absent: all containers. */
  readonly sidecar?: string | undefined;
  /** Only instances that run this definition. During an update, an instance and its replacement have one name. */
  readonly definition?: number | undefined;
  /** How many of the last lines of each instance to begin with. */
  readonly tail: number;
  /** For a pane: follows fewer instances, stops a flood of lines, and leaves out unneeded notes. */
  readonly isBrief?: true | undefined;
  /** Nothing older than this, in milliseconds since 1970. */
  readonly since?: number | undefined;
  /** The output of the previous container, which crashed. */
  readonly previous: boolean;
}

/** Whether the request is about this instance of its LRP. */
export function isAsked({ target, definition }: LogRequest, instance: ActualLrp): boolean {
  if (definition !== undefined && (instance.definition ?? 1) !== definition) return false;
  return !('instance' in target) || target.instance === instanceName(instance.guid, instance.index);
}

// A logs page keeps its lines when its feed starts again, because somebody returned to it or refreshed everything. The
// functions below ask for what was written meanwhile, and drop lines that come a second time.

/** Lines of different cells arrive a little out of order. So the last seconds are read a second time. */
const overlapMs = 10_000;
/** As many lines as the page can keep. In practice the time limits them. */
const resumeLines = 100_000;

/** For each source, the time of its newest line and all texts that it wrote at that time. */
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

/** A request that leaves no gap after the lines that are there. Without any lines it stays the same. */
export function requestAfter(request: LogRequest, buffer: LogBuffer): LogRequest {
  let newest = Number.NEGATIVE_INFINITY;
  for (const { at, stream } of linesOf(buffer)) if (stream !== 'note') newest = Math.max(newest, at);
  if (newest === Number.NEGATIVE_INFINITY || request.previous) return request;
  return { ...request, since: newest - overlapMs, tail: resumeLines };
}

/**
 * The lines that are really new. Once a source has written something newer than `resume` knows, all its lines are new.
 */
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
