/** A host's busiest processes, inside and outside containers. */

import { formatBytes } from '../../../base/core/text.ts';
import type { CellId } from '../../../model/ids.ts';
import { answerOf } from '../answer-lines.ts';
import { copies, inform } from '../keys.ts';
import type { Content, RowsContext } from '../lists/list-spec.ts';
import type { Want } from '../page.ts';
import { poll } from '../page.ts';
import { roleOfName } from '../screen/theme.ts';
import { localColumn } from '../table.ts';
import { missingAnswerText } from './disks-panel.ts';

const columns = [
  localColumn('name', 'PROCESS', 1, [15, 15]),
  localColumn('pid', 'PID', 3, [5, 7], 'count'),
  localColumn('cpu', 'CPU%', 1, [5, 6], 'percent'),
  localColumn('memoryUsedMb', 'MEM', 1, [5, 6], 'mb'),
  localColumn('container', 'CONTAINER', 2, [9, 18]),
  localColumn('why', 'COMMAND', 4, [10, 300]),
];

export const processesWant = (id: string): Want =>
  poll('processes', 'listHostProcesses', { params: { id: id as CellId } }, 3_000);

export function processesContent(context: RowsContext): Content {
  const { rows = [] } = answerOf(context.facts, 'processes', 'listHostProcesses') ?? {};

  return {
    columns: rows.some(({ command }) => command !== undefined) ? columns : columns.slice(0, -1),
    rows: rows.map(({ pid, name, cpuPercent, memoryBytes, container = '', command = '' }) => ({
      key: String(pid),
      values: {
        name,
        pid: String(pid),
        cpu: cpuPercent,
        memoryUsedMb: formatBytes(memoryBytes),
        container,
        why: command.replace(/^\/\S*\//, ''),
      },
      order: { memoryUsedMb: memoryBytes },
      role: container === '' ? 'text' : roleOfName(container.split('/')[0] ?? ''),
      keys: { enter: () => inform(command || name), copy: copies(command || name) },
    })),
    none: missingAnswerText(context, 'processes'),
  };
}
