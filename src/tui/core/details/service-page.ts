/** The service page: traces a connection to the service and lists its instances. */

import type { ListedInstance } from '../../../api/networking/service-list.ts';
import type { TraceStep } from '../../../api/networking/service-shapes.ts';
import { instanceName } from '../../../model/instance-name.ts';
import type { Subject } from '../actions/subject.ts';
import { answerOf, gap, heading, problemLines, tableLines } from '../answer-lines.ts';
import { type Page, poll } from '../page.ts';
import { resourceOf } from '../resource.ts';
import type { TextLine } from '../text-line.ts';
import { textPage } from '../text-page.ts';

const everyMs = 2_000;

interface Connection {
  readonly guid: string;
  readonly to: string;
  readonly from: string;
}

export function servicePage({ guid, to, from }: Connection): Page {
  const lrp: Subject = { kind: 'lrp', guid };
  return textPage({
    crumb: `service(${guid})`,
    title: `service ${guid}`,
    wants: [poll('trace', 'traceConnection', { query: { to, from } }, everyMs)],
    lines: (facts) => {
      const trace = answerOf(facts, 'trace', 'traceConnection');
      if (trace === undefined) return problemLines(facts);
      const { steps, service } = trace;
      return [
        ...problemLines(facts),
        heading(`Connection from application ${from} to ${to}`),
        ...steps.flatMap(stepLines),
        ...(service === undefined ? [] : instanceLines(service.guid, service.instances)),
      ];
    },
    command: () => `skep why ${to} --from ${from}`,
    resource: () => resourceOf(lrp),
    names: [guid],
  });
}

export const stepLines = ({ ok, text, hint }: TraceStep): readonly TextLine[] => [
  { text: `${ok ? 'ok' : 'no'}  ${text}`, role: ok ? 'text' : 'bad' },
  ...(hint === undefined ? [] : [{ text: `    ${hint}`, role: 'hint' } as const]),
];

function instanceLines(guid: string, instances: readonly ListedInstance[]): readonly TextLine[] {
  if (instances.length === 0) return [];
  const columns = [
    { title: 'INSTANCE', cell: ({ index }: ListedInstance) => instanceName(guid, index) },
    { title: 'READY', cell: ({ ready }: ListedInstance) => (ready ? 'yes' : 'no') },
    { title: 'CELL', cell: ({ cell }: ListedInstance) => cell },
    ...(instances.some(({ address }) => address !== undefined)
      ? [{ title: 'ADDRESS', cell: ({ address = '' }: ListedInstance) => address }]
      : []),
    {
      title: 'PORTS ON THE HOST',
      cell: ({ ports }: ListedInstance) =>
        ports
          .map((port) => `${port.hostPort}->${port.containerPort}${port.protocol === 'udp' ? '/udp' : ''}`)
          .join(', '),
    },
  ];
  const unreadyFirst = instances.toSorted((a, b) => Number(a.ready) - Number(b.ready));
  return [gap, ...tableLines(columns, unreadyFirst, ({ ready }) => (ready ? 'text' : 'warn'))];
}
