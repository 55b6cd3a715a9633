/** The page of one host: its problems and load, followed by its disks, instances and processes. */

import { type ContainerSample, statsIntervalMs } from '../../../api/cells/stats-shapes.ts';
import { formatBytes } from '../../../base/core/text.ts';
import type { CellId } from '../../../model/ids.ts';
import { instanceName } from '../../../model/instance-name.ts';
import { instanceNamed, subjectName } from '../actions/subject.ts';
import { answerOf } from '../answer-lines.ts';
import { formatPercent, formatRate } from '../chart.ts';
import { type Facts, rowsOf, samplesOf } from '../facts.ts';
import { disksContent } from '../hosts/disks-panel.ts';
import { disksWant } from '../hosts/host-summary.ts';
import { panelsPage } from '../hosts/panels-page.ts';
import { processesContent, processesWant } from '../hosts/processes-panel.ts';
import { opens } from '../keys.ts';
import type { Content, RowsContext } from '../lists/list-spec.ts';
import { cutRows } from '../lists/local-rows.ts';
import { rowsPage } from '../lists/rows-page.ts';
import { severityOf } from '../lists/view-state.ts';
import type { Want } from '../page.ts';
import { type Page, poll, type Row, viewWant } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import { resourceOf } from '../resource.ts';
import { roleOfName } from '../screen/theme.ts';
import { withPart } from '../split/with-part.ts';
import { localColumn } from '../table.ts';
import { waitingText } from '../waiting.ts';
import { cellHead } from './cell-head.ts';
import { cellState } from './describe-cell.ts';
import { drainRowText, drainWant, progressText } from './drain-page.ts';

const columns = [
  localColumn('instance', 'INSTANCE', 1, [12, 52]),
  localColumn('state', 'STATE', 1, [10, 10], 'state'),
  localColumn('leaving', 'LEAVING', 1, [14, 60]),
  localColumn('cpu', 'CPU%', 2, [6, 6], 'percent'),
  localColumn('memoryUsedMb', 'MEM', 1, [6, 6], 'mb'),
  localColumn('net', 'NET', 4, [8, 8], 'count'),
  localColumn('disk', 'I/O', 4, [8, 8], 'count'),
  localColumn('pids', 'PIDS', 6, [5, 5], 'count'),
  localColumn('crashes', 'CRASHES', 5, [7, 7], 'count'),
  localColumn('reason', 'REASON', 3, [8, 80]),
  localColumn('since', 'AGE', 2, [5, 5], 'age'),
];

export function cellPage(id: string, pages: PageFactories): Page {
  const panel = (
    wants: (facts: Facts) => readonly Want[],
    content: (context: RowsContext) => Content,
    filtered?: string,
  ): Page =>
    rowsPage({
      kind: 'cell',
      crumb: `cell(${id})`,
      title: `host ${id}`,
      command: `skep host show ${id}`,
      hintWords: { enter: 'open' },
      others: (facts) => [
        poll('cell', 'getCell', { params: { id: id as CellId } }, statsIntervalMs),
        ...wants(facts),
      ],
      ...(filtered && { filtered }),
      content: (_, context) => ({ ...content(context), ...hostActions(id, context.facts) }),
    });

  const panels = panelsPage({
    disks: panel(
      () => [disksWant(id)],
      (context) => disksContent(id, context, pages),
    ),
    instances: panel(
      (facts) => instanceWants(id, facts),
      (context) => instancesContent(id, context, pages),
      'rows',
    ),
    processes: panel(() => [processesWant(id)], processesContent),
  });
  return withPart(panels, (facts, context) => cellHead(id, facts, context));
}

/** Keys act on the host unless an instance is selected. */
function hostActions(id: string, facts: Facts): Pick<Content, 'resource' | 'keys'> {
  const cell = answerOf(facts, 'cell', 'getCell');
  const hostShell = cell ? cell.presence.hostShell === true : null;
  return {
    resource: resourceOf({ kind: 'cell', id }, { state: cellState(cell), hostShell }),
    keys: { enter: 'nothing to open here: press Tab for the next list', cellOf: `already viewing ${id}` },
  };
}

const instanceWants = (id: string, facts: Facts): readonly Want[] => [
  { kind: 'stats', id: 'stats', target: { cell: id } },
  viewWant('rows', { kind: 'instances', scope: { cell: id } }),
  ...(cellState(answerOf(facts, 'cell', 'getCell')) === 'draining' ? [drainWant(id)] : []),
];

function instancesContent(id: string, context: RowsContext, pages: PageFactories): Content {
  const { facts } = context;
  const hidden = 'drain' in facts.answers ? 'reason' : 'leaving';
  return {
    saved: () => hostLines(id, facts),
    columns: columns.filter((column) => column.id !== hidden),
    rows: [...instanceRows(facts, pages), ...cutRows(facts, 'rows', columns)],
    none: 'rows' in facts.answers ? 'no instances' : waitingText(context, 'its instances'),
  };
}

/** Instance rows with current resource usage and any drain progress. */
function instanceRows(facts: Facts, pages: PageFactories): Row[] {
  const samples = new Map(
    samplesOf(facts, 'stats')
      .at(-1)
      ?.containers.map((one) => [one.instanceGuid, one]),
  );
  const drain = answerOf(facts, 'drain', 'getDrain');
  const leaving = new Map(drain?.rows.map((row) => [instanceName(row.guid, row.index), drainRowText(row)]));
  return rowsOf(facts, 'rows').map((row) => {
    const subject = instanceNamed(row.key);
    const sample = samples.get(String(row.values['instanceGuid']));
    const { values, order } = sample ? measured(sample) : { values: {}, order: {} };
    return {
      key: row.key,
      values: { ...row.values, ...values, leaving: (subject && leaving.get(subjectName(subject))) ?? null },
      order,
      severity: severityOf('instances', row),
      ...(subject && { resource: resourceOf(subject, row.values), role: roleOfName(subject.guid) }),
      keys: subject ? { enter: opens(() => pages.instance(subject)) } : {},
    };
  });
}

function measured(sample: ContainerSample) {
  const { cpuPercent: cpu, memoryBytes, pids } = sample;
  const net = sample.rxBytesPerS + sample.txBytesPerS;
  const disk = sample.diskReadBytesPerS + sample.diskWriteBytesPerS;
  const rates = { net: formatRate(net), disk: formatRate(disk) };
  return {
    values: { cpu: formatPercent(cpu), memoryUsedMb: formatBytes(memoryBytes), ...rates, pids },
    order: { cpu, memoryUsedMb: memoryBytes / 2 ** 20, net, disk },
  };
}

function hostLines(id: string, facts: Facts): readonly string[] {
  const drain = answerOf(facts, 'drain', 'getDrain');
  const host = samplesOf(facts, 'stats').at(-1)?.host;
  return [
    `host ${id}: ${cellState(answerOf(facts, 'cell', 'getCell'))}`,
    ...(drain === undefined ? [] : [`drain: ${progressText(drain)}`]),
    ...(host === undefined
      ? []
      : [
          `CPU ${formatPercent(host.cpuPercent)} of ${host.cores} cores, load ${host.load.join(' ')}`,
          `memory ${formatBytes(host.memoryUsedBytes)} of ${formatBytes(host.memoryBytes)}`,
          `net in ${formatRate(host.rxBytesPerS)} out ${formatRate(host.txBytesPerS)}`,
          `disk ${formatBytes(host.diskUsedBytes)} of ${formatBytes(host.diskBytes)}, read ${formatRate(host.diskReadBytesPerS)} write ${formatRate(host.diskWriteBytesPerS)}`,
        ]),
  ];
}
