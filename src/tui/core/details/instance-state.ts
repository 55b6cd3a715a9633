/** What the instance page knows and asks for, and how new data changes it. */

import { type ContainerSample, statsIntervalMs } from '../../../api/cells/stats-shapes.ts';
import type { Why } from '../../../api/status/why-shapes.ts';
import type { ActualLrp } from '../../../model/actual-lrp.ts';
import type { LogLine } from '../logs/log-buffer.ts';
import { type Data, poll, type Want } from '../page.ts';
import { type InstanceSubject, problemText, subjectName } from '../subject.ts';
import { type History, type Measure, measuresOf, noMeasures, withSample } from './chart.ts';
import { type ListedEvent, withEvents } from './event-lines.ts';
import { whyWant } from './subject-feeds.ts';

/** How many of the last lines of the crashed container are shown. */
export const lastLinesMax = 8;
const eventsMax = 200;

export interface InstanceState {
  readonly subject: InstanceSubject;

  /** Undefined before the first answer. Empty when the instance does not exist. */
  readonly records?: readonly ActualLrp[] | undefined;
  readonly why?: Why | undefined;
  readonly events: readonly ListedEvent[];
  /** Of all its containers together. */
  readonly sample?: ContainerSample | undefined;
  readonly containers?: readonly ContainerSample[] | undefined;
  readonly history: History<Measure>;
  /** The last lines of the container that crashed last. */
  readonly lastLines: readonly LogLine[];
  /** Why each feed has broken, by its id; '' when it works. */
  readonly problems: Readonly<Record<string, string>>;
  /** The first visible line. */
  readonly top: number;
  /** The filter on the lines, as typed after `/`. */
  readonly filter: string;
}

export function newInstance(subject: InstanceSubject): InstanceState {
  return { subject, events: [], history: noMeasures, lastLines: [], problems: {}, top: 0, filter: '' };
}

/** The record that counts. If there is none, the one that stays until its replacement runs. */
export const recordOf = ({ records = [] }: InstanceState): ActualLrp | undefined =>
  records.find(({ presence }) => presence === 'ORDINARY') ?? records[0];

/**
 * Measurements only while the instance runs, and last lines only after a crash. Each crash has its own id, so that the
 * lines are read again.
 */
export function instanceWants(state: InstanceState): readonly Want[] {
  const { subject } = state;
  const name = subjectName(subject);
  const record = recordOf(state);
  const wants: Want[] = [
    poll(
      'instance',
      'listInstances',
      { query: { guid: subject.guid, index: subject.index } },
      statsIntervalMs,
    ),
    whyWant(subject, record?.state === 'CLAIMED'),
    { kind: 'events', id: 'events', subject: name },
  ];
  if (record?.state === 'RUNNING') wants.push({ kind: 'stats', id: 'stats', target: { instance: name } });
  const crashCount = record?.crashCount ?? 0;
  if (crashCount > 0)
    wants.push({
      kind: 'logs',
      id: lastWantOf(crashCount),
      request: { target: { instance: name }, tail: lastLinesMax, previous: true },
    });
  return wants;
}

const lastWantOf = (crashCount: number): string => `last ${crashCount}`;

export function instanceWithData(state: InstanceState, want: string, data: Data): InstanceState {
  if (data.kind === 'broken') {
    return { ...state, problems: { ...state.problems, [want]: problemText(data.error) } };
  }
  const next = { ...state, problems: { ...state.problems, [want]: '' } };
  switch (data.kind) {
    case 'answer':
      return want === 'why' ? { ...next, why: data.value as Why } : withRecords(next, data.value);
    case 'events':
      return { ...next, events: withEvents(state.events, data.events, eventsMax) };
    case 'logs':
      return want === lastWantOf(recordOf(state)?.crashCount ?? 0)
        ? { ...next, lastLines: [...state.lastLines, ...data.lines].slice(-lastLinesMax) }
        : state;
    case 'stats': {
      const { containers } = data.sample;
      if (containers.length === 0) return next;
      const sample = containers.reduce(together);
      return {
        ...next,
        sample,
        containers,
        history: withSample(state.history, measuresOf(sample, sample.memoryBytes)),
      };
    }
    default:
      return next;
  }
}

/** They share one network, so each has the traffic of all. */
const together = (a: ContainerSample, b: ContainerSample): ContainerSample => ({
  ...a,
  cpuPercent: a.cpuPercent + b.cpuPercent,
  memoryBytes: a.memoryBytes + b.memoryBytes,
  memoryLimitBytes: a.memoryLimitBytes && b.memoryLimitBytes && a.memoryLimitBytes + b.memoryLimitBytes,
  diskReadBytesPerS: a.diskReadBytesPerS + b.diskReadBytesPerS,
  diskWriteBytesPerS: a.diskWriteBytesPerS + b.diskWriteBytesPerS,
});

/** When the instance has a new container, the measurements and lines of the old one are removed. */
function withRecords(state: InstanceState, value: unknown): InstanceState {
  // The client does not check answers. routes.ts says what `listInstances` returns.
  const { rows: records } = value as { readonly rows: readonly ActualLrp[] };
  const before = recordOf(state);
  const next: InstanceState = { ...state, records };
  const now = recordOf(next);
  const crashedAgain = before !== undefined && before.crashCount !== now?.crashCount;
  const isOther = before !== undefined && before.instanceGuid !== now?.instanceGuid;
  return {
    ...next,
    ...(crashedAgain ? { lastLines: [] } : {}),
    ...(isOther ? { history: noMeasures, sample: undefined, containers: undefined } : {}),
  };
}
