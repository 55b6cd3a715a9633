/** The feeds that text pages request for a subject. */
import type { CellId, ProcessGuid, TaskGuid } from '../../model/ids.ts';
import { type Subject, subjectName } from './actions/subject.ts';
import { poll, viewWant, type Want } from './page.ts';

const recordEveryMs = 2_000;
const whyEveryMs = 5_000;
/** While an instance is starting, each request is forwarded to its cell, which reports progress. */
const whyStartingEveryMs = 2_000;

/** The records of the subject. The ids are `lrp`, `instances`, `cell` and `task`. */
export function recordWants(subject: Subject): readonly Want[] {
  switch (subject.kind) {
    case 'cell':
      return [poll('cell', 'getCell', { params: { id: subject.id as CellId } }, recordEveryMs)];
    case 'lrp':
      return [poll('lrp', 'getLrp', { params: { guid: subject.guid as ProcessGuid } }, recordEveryMs)];
    case 'instance': {
      const { guid, index } = subject;
      return [
        poll('instances', 'listInstances', { query: { guid, index } }, recordEveryMs),
        poll('lrp', 'getLrp', { params: { guid: guid as ProcessGuid } }, recordEveryMs),
      ];
    }
    case 'task':
      return [poll('task', 'getTask', { params: { guid: subject.guid as TaskGuid } }, recordEveryMs)];
  }
}

/** Polls the `skep why` result for the subject, with the ID `why`. */
export function whyWant(subject: Subject, isStarting = false): Want {
  const query = subject.kind === 'instance' ? { index: subject.index } : {};
  const guid = 'guid' in subject ? subject.guid : subject.id;
  const everyMs = isStarting ? whyStartingEveryMs : whyEveryMs;
  return poll('why', 'why', { params: { guid }, query }, everyMs);
}

export const eventsWant = (subject: Subject): Want => ({
  kind: 'events',
  id: 'events',
  subject: subjectName(subject),
});

/** The LRPs with the most memory per instance, which may be too large for a cell. */
export const largestWant = viewWant(
  'largest',
  { kind: 'lrps', sort: { column: 'memoryMb', descending: true } },
  20,
);
