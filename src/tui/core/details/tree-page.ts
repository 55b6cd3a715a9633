/** The cluster as a tree: LRPs with their instances, or a cell with its LRPs. */

import type { ViewQuery, ViewRow } from '../../../api/views/view-shapes.ts';
import { stateName } from '../../../model/display-state.ts';
import { instanceNamed, type Subject, subjectName } from '../actions/subject.ts';
import { type Facts, rowsOf } from '../facts.ts';
import { cutRows } from '../lists/local-rows.ts';
import { rowsPage } from '../lists/rows-page.ts';
import { severityOf } from '../lists/view-state.ts';
import { type Page, type Row, viewWant } from '../page.ts';
import { resourceOf } from '../resource.ts';
import { localColumn } from '../table.ts';

const columns = [
  localColumn('name', 'NAME', 1, [12, 52]),
  localColumn('state', 'STATE', 1, [10, 26]),
  localColumn('cell', 'CELL', 2, [4, 32]),
  localColumn('ports', 'PORTS', 3, [5, 40]),
  localColumn('reason', 'REASON', 2, [8, 200]),
];

const blank = { state: '', cell: '', ports: '', reason: '' };

const instancesOf = (id: string, scope: NonNullable<ViewQuery['scope']>) =>
  viewWant(id, { kind: 'instances', scope });

export function treePage(subject: Subject | undefined): Page {
  if (subject === undefined)
    return rowsPage({
      kind: 'tree',
      crumb: 'tree(all)',
      title: 'tree of all services',
      command: 'skep ps',
      want: viewWant('rows', { kind: 'lrps' }),
      filtered: 'rows',
      others: (_, unfolded) => [...unfolded].map((guid) => instancesOf(`lrp ${guid}`, { guid })),
      content: (_, { facts }) =>
        contentOf(
          facts,
          rowsOf(facts, 'rows').flatMap((lrp) => lazyBranch(lrp, facts)),
        ),
    });
  const root: Subject = subject.kind === 'instance' ? { kind: 'lrp', guid: subject.guid } : subject;
  const name = subjectName(root);
  return rowsPage({
    kind: 'tree',
    crumb: `tree(${name})`,
    title: `tree of ${name}`,
    command: root.kind === 'cell' ? `skep host show ${name}` : `skep ps ${name}`,
    cursor: subject.kind === 'instance' ? subjectName(subject) : undefined,
    want: instancesOf('rows', root.kind === 'cell' ? { cell: name } : { guid: name }),
    filtered: 'rows',
    content: (_, { facts }) => contentOf(facts, branch(root, rowsOf(facts, 'rows'))),
  });
}

const contentOf = (facts: Facts, rows: readonly Row[]) => ({
  columns,
  rows: [...rows, ...cutRows(facts, 'rows', columns)],
  none: 'nothing to show',
});

const instanceRow = (row: ViewRow, parent: string): Row => {
  const subject = instanceNamed(row.key);
  return {
    key: row.key,
    parent,
    values: { ...blank, ...row.values, name: row.key, state: stateName(String(row.values['state'])) },
    severity: severityOf('instances', row),
    resource: subject && resourceOf(subject, row.values),
  };
};

/** Builds a branch with its instance count. A cell's instances are grouped by LRP. */
function branch(subject: Subject, instances: readonly ViewRow[], parent?: string): Row[] {
  const name = subjectName(subject);
  const key = `${subject.kind} ${name}`;
  const running = instances.filter(({ values }) => values['state'] === 'RUNNING').length;
  const values = { ...blank, name, state: `${running} of ${instances.length} running` };
  const below =
    subject.kind === 'cell'
      ? [...Map.groupBy(instances, (row) => instanceNamed(row.key)?.guid ?? row.key)].flatMap(([guid, own]) =>
          branch({ kind: 'lrp', guid }, own, key),
        )
      : instances.map((row) => instanceRow(row, key));
  const severity = running === instances.length ? 'ok' : 'warn';
  return [{ key, parent, values, severity, resource: resourceOf(subject) }, ...below];
}

function lazyBranch(lrp: ViewRow, facts: Facts): Row[] {
  const { key, values } = lrp;
  const want = `lrp ${key}`;
  const state = `${values['running']} of ${values['desired']} running`;
  const reason = values['state'] === 'ok' ? '' : String(values['why'] || values['state']);
  const resource = resourceOf({ kind: 'lrp', guid: key }, values);
  return [
    {
      key,
      isLazy: true,
      values: { ...blank, name: key, state, reason },
      severity: severityOf('lrps', lrp),
      resource,
    },
    ...rowsOf(facts, want).map((row) => instanceRow(row, key)),
    ...cutRows(facts, want, columns, key),
  ];
}
