/**
 * Lists the console sessions on cells, which can be resumed, watched or closed. Sessions open in this UI are marked.
 */

import { type ConsoleInfo, consoleRuns } from '../../../api/cells/console-shapes.ts';
import type { Severity } from '../../../api/views/view-columns.ts';
import { andMore } from '../../../base/core/text.ts';
import { type Subject, subjectName } from '../actions/subject.ts';
import { asks, copies } from '../keys.ts';
import { rowsPage } from '../lists/rows-page.ts';
import type { ConsoleRequest, Data, Does, Page, Row } from '../page.ts';
import { localColumn } from '../table.ts';
import { endConsoleDialog } from './consoles-page-dialog.ts';

const columns = [
  localColumn('target', 'INSTANCE', 1, [8, 32]),
  localColumn('state', 'STATE', 1, [8, 9], 'state'),
  localColumn('opened', 'AGE', 1, [5, 5], 'age'),
  localColumn('left', 'LEFT', 2, [5, 5], 'age'),
  localColumn('clients', 'LOOKING', 2, [7, 7], 'count'),
  localColumn('by', 'BY', 2, [6, 24]),
  localColumn('runs', 'RUNS', 3, [5, 40]),
  localColumn('title', 'TITLE', 4, [5, 40]),
  localColumn('session', 'SESSION', 3, [10, 40]),
];

const severities: Readonly<Record<string, Severity>> = { here: 'ok', attached: 'ok', detached: 'warn' };

export const consolesPage = (subject?: Subject): Page =>
  rowsPage<Extract<Data, { kind: 'consoles' }>>({
    kind: 'consoles',
    crumb: subject === undefined ? 'consoles' : `consoles(${subjectName(subject)})`,
    title: subject === undefined ? 'consoles' : `consoles of ${subjectName(subject)}`,
    want: { kind: 'consoles', id: 'consoles', subject },
    command: (row) => (row ? `skep console --session ${row.key}` : commandOf(subject)),
    content: ({ consoles, silent, own }) => ({
      above: silent.slice(0, 1).map(({ cell, reason }) => ({
        text: `no response from ${cell}${andMore(silent.length - 1)}: ${reason}`,
        role: 'warn',
      })),
      columns,
      rows: consoles.map((info) => rowOf(info, own)),
      none: 'No open consoles. Press $ on an instance to open one. It stays open for ten minutes after you detach.',
    }),
  });

function rowOf(info: ConsoleInfo, own: readonly string[]): Row {
  const { session, target, by, openedAt, clients, detachedAt, title } = info;
  const state = own.includes(session) ? 'here' : clients > 0 ? 'attached' : 'detached';
  const open =
    (watch: boolean): Does =>
    () => [
      state === 'here' ? { do: 'focusConsole', session } : { do: 'console', open: requestOf(info, watch) },
    ];
  return {
    key: session,
    severity: severities[state],
    keys: {
      enter: open(false),
      attach: open(true),
      delete: asks(() => endConsoleDialog(info)),
      copy: copies(session),
    },
    values: {
      target,
      state,
      opened: openedAt,
      left: detachedAt ?? null,
      clients,
      by,
      runs: consoleRuns(info),
      title,
      session,
    },
  };
}

/** A target without an index is a task, unless it is a host. */
function requestOf({ session, target, host }: ConsoleInfo, watch: boolean): ConsoleRequest {
  const task = host === true ? { host } : target.includes('/') ? {} : { task: true };
  return { target, ...task, kind: 'shell', session, ...(watch ? { watch } : {}) };
}

function commandOf(subject: Subject | undefined): string {
  if (subject === undefined) return 'skep console ls';
  return `skep console ls ${subject.kind === 'cell' ? '--host ' : ''}${subjectName(subject)}`;
}
