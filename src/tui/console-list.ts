/** Finds the consoles of a cell, an LRP, an instance or a task, or of all cells. */

import type { ConsoleInfo } from '../api/cells/console-shapes.ts';
import { messageOf } from '../base/core/errors.ts';
import { type Asking, listConsoles } from '../client/console-sessions.ts';
import { allHosts, allPages } from '../client/pages.ts';
import type { CellId, TaskGuid } from '../model/ids.ts';
import { type Subject, subjectName } from './core/actions/subject.ts';

export interface FoundConsoles {
  /** The consoles that were found, oldest first. */
  readonly consoles: readonly ConsoleInfo[];
  readonly silent: readonly { readonly cell: string; readonly reason: string }[];
}

/** Throws `Unavailable` if no server responds. Unresponsive cells are listed in `silent`. */
export async function findConsoles(asking: Asking, subject: Subject | undefined): Promise<FoundConsoles> {
  const { lists, failures } = await listConsoles(asking, await cellsOf(asking, subject));
  return {
    consoles: lists
      .flatMap(({ consoles }) => consoles)
      .filter((info) => isAbout(info, subject))
      .sort((a, b) => a.openedAt - b.openedAt),
    silent: failures.map(({ cell, error }) => ({ cell, reason: messageOf(error) })),
  };
}

function isAbout({ target, host }: ConsoleInfo, subject: Subject | undefined): boolean {
  if (subject === undefined || subject.kind === 'cell') return true;
  if (host === true) return false;
  return subject.kind === 'lrp' ? target.startsWith(`${subject.guid}/`) : target === subjectName(subject);
}

async function cellsOf(asking: Asking, subject: Subject | undefined): Promise<readonly CellId[]> {
  if (subject === undefined) return (await allHosts(asking)).map(({ presence }) => presence.cellId);
  switch (subject.kind) {
    case 'cell':
      return [subject.id as CellId];
    case 'task': {
      const params = { guid: subject.guid as TaskGuid };
      const { cellId } = await asking.client.call('getTask', { params }, { signal: asking.signal });
      return cellId === undefined ? [] : [cellId];
    }
    default:
      return await cellsOfLrp(asking, subject.guid);
  }
}

async function cellsOfLrp({ client, signal }: Asking, guid: string): Promise<readonly CellId[]> {
  const rows = await allPages((after) =>
    client.call('listInstances', { query: { guid, after } }, { signal }),
  );
  return [...new Set(rows.flatMap(({ cellId }) => cellId ?? []))];
}
