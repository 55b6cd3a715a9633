/** Side pane data for the cluster in tui-cluster.ts: instances, output, reasons, metrics and events. */

import { usageEveryMs, usageValuesMax } from '../../../src/api/cells/usage-shapes.ts';
import type { Why } from '../../../src/api/status/why-shapes.ts';
import type { ViewQuery, ViewRow } from '../../../src/api/views/view-shapes.ts';
import type { LogLine } from '../../../src/tui/core/log-buffer.ts';
import type { Data, Want } from '../../../src/tui/core/page.ts';
import { buildActual } from '../builders.ts';
import { clusterNow, clusterRows, type Situation } from './tui-cluster.ts';
import { sampleOf } from './tui-samples.ts';

const second = 1_000;
const minute = 60 * second;
const hour = 60 * minute;
const day = 24 * hour;

function instance(name: string, cell: string, values: ViewRow['values']): ViewRow {
  const fine = { health: 'ok', why: '', state: 'RUNNING', crashes: 0, retryAt: null, ports: '' };
  return { key: name, values: { instance: name, cell, since: clusterNow - 6 * day, ...fine, ...values } };
}

const crashed = (retryAt: number): ViewRow['values'] => ({
  health: 'bad',
  why: 'exit 3: cannot open /etc/mailer.conf',
  state: 'CRASHED',
  crashes: 8,
  retryAt,
  since: clusterNow - 6 * minute,
});
const runs = (cpu: number, memoryUsedMb: number, memoryLimitPercent: number, ports: string) => ({
  cpu,
  memoryUsedMb,
  memoryLimitPercent,
  ports,
});

const instances: Readonly<Record<string, readonly ViewRow[]>> = {
  mailer: [
    instance('mailer/0', 'host-a', crashed(clusterNow + 9.4 * minute)),
    instance('mailer/1', 'host-d', crashed(clusterNow + 9.4 * minute)),
  ],
  'shop-api': [
    instance('shop-api/0', 'host-a', runs(41, 372, 73, '10.0.1.11:28404→80')),
    instance('shop-api/1', 'host-b', runs(44, 380, 74, '10.0.1.12:23690→80')),
    instance('shop-api/2', 'host-c', runs(39, 361, 71, '10.0.2.13:21103→80')),
    instance('shop-api/3', 'host-d', runs(47, 414, 81, '10.0.2.14:28548→80')),
    instance('shop-api/4/suspect', 'host-e', {
      health: 'bad',
      why: 'host-e is down; kept until its replacement is ready',
      state: 'SUSPECT',
    }),
    instance('shop-api/4', 'host-c', {
      health: 'warn',
      why: 'replacing the instance on host-e: pulling image',
      state: 'CLAIMED',
      since: clusterNow - 2 * minute,
    }),
    instance('shop-api/5', 'host-c', runs(41, 370, 72, '10.0.2.13:29755→80')),
  ],
};

function event(at: number, type: string, subject: string, message: string, actor = ''): ViewRow {
  return { key: `${at}`, values: { at: clusterNow - at, type, subject, message, cell: '', actor } };
}

const maria = 'maria (admin, certificate) from 10.0.0.9';
const tom = 'tom (admin, certificate) from 10.0.0.7';
const events: Readonly<Record<Situation, readonly ViewRow[]>> = {
  empty: [],
  healthy: [
    event(2 * hour, 'lrp.changed', 'worker', 'instances 6 → 8', tom),
    event(5 * hour, 'lrp.desired', 'mailer', 'requested 2 instances with image mailer:3.2.1', maria),
    event(6 * hour, 'task.completed', 'backup', 'done on host-a'),
  ],
  trouble: [
    event(
      104 * second,
      'instance.unplaced',
      'search/0',
      'cannot be scheduled: insufficient resources: memory',
    ),
    event(
      110 * second,
      'cell.lost',
      'host-e',
      'it stopped responding; it was running 3 instances and 0 tasks',
    ),
    event(6 * minute, 'instance.crashed', 'mailer/0', 'exited with status 3'),
    event(14 * minute, 'instance.crashed', 'mailer/1', 'exited with status 3'),
    event(22 * minute, 'instance.crashed', 'mailer/0', 'exited with status 3'),
    event(22.1 * minute, 'lrp.desired', 'mailer', 'requested 2 instances with image mailer:3.2.0', maria),
    event(2 * hour, 'lrp.changed', 'worker', 'instances 6 → 8', tom),
  ],
};

/** Returns the rows in a query's scope. */
export function clusterView(situation: Situation, { kind, scope = {} }: ViewQuery): readonly ViewRow[] {
  if (kind === 'instances') return instances[scope.guid ?? ''] ?? [];
  if (kind !== 'events') return clusterRows(situation)[kind];
  const { subject } = scope;
  return events[situation].filter(
    ({ values }) => subject === undefined || String(values['subject']).split('/')[0] === subject,
  );
}

const wrote = [
  'mailer 3.2.0 on node 24.1.0',
  'connecting to queue:5672',
  'queue connected, 1204 mails wait',
  'reading /etc/mailer.conf',
  'Error: cannot open /etc/mailer.conf: No such file or directory',
  '    at openConfig (/app/config.js:41:11)',
  '    at loadAll (/app/config.js:12:3)',
  '    at main (/app/main.js:12:18)',
  "  code: 'ENOENT', syscall: 'open'",
];

/** The log of one instance, from start to crash. */
function crash(source: string, cell: string, at: number, next: string): readonly LogLine[] {
  const line = (text: string, stream: LogLine['stream'] = 'stdout'): LogLine => ({
    at,
    source,
    cell,
    stream,
    text,
  });
  const note = `-- ${source} exit 3 after 0.2s on ${cell}; retrying at ${next} --`;
  return [...wrote.map((text) => line(text)), line(note, 'note')];
}

const crashedAt = clusterNow - 6 * minute - 38 * second;
const output = [
  ...crash('mailer/0', 'host-a', crashedAt, '22:21:36'),
  ...crash('mailer/1', 'host-d', crashedAt + second, '22:21:37'),
];

const actual = buildActual({ guid: 'mailer', index: 0, state: 'CRASHED', crashCount: 8, since: crashedAt });
const whyMailer: Why = {
  subject: 'mailer',
  summary:
    '0 of 2 ready; mailer/0 crashed 8 times, last error: exited with status 3; retrying at 2026-11-21T22:21:36.000Z',
  head: '0 of 2 ready',
  instances: [0, 1].map((index) => ({
    actual: { ...actual, index },
    summary: 'crashed 8 times, last error: exited with status 3; retrying at 2026-11-21T22:21:36.000Z',
    hint: 'view the crash logs: skep logs mailer/0 --previous',
  })),
  events: [],
};

const wave = (index: number): number => Math.round(41 + 6 * Math.sin(index / 5));
const usage = {
  rows: ['a', 'b', 'c', 'd'].map((host, index) => ({
    name: `auth/${index}`,
    instanceGuid: `g-${index}`,
    cell: `host-${host}`,
    at: clusterNow,
    everyMs: usageEveryMs,
    cpuPercent: Array.from({ length: usageValuesMax }, (_, at) => wave(at + 9 * index)),
    memoryMb: Array.from({ length: usageValuesMax }, () => 360 + 10 * index),
    memoryLimitMb: 512,
  })),
  problems: [],
};

/** Returns the data for feeds other than views. */
export function paneData(want: Want): readonly Data[] {
  if (want.kind === 'logs') {
    const isMailer = 'lrp' in want.request.target && want.request.target.lrp === 'mailer';
    return isMailer ? [{ kind: 'logs', lines: output, anew: true }] : [];
  }
  if (want.kind === 'stats') return [{ kind: 'stats', sample: sampleOf(1, false) }];
  if (want.kind !== 'poll') return [];
  if (want.route === 'getUsage') return [{ kind: 'answer', value: usage }];
  return want.route === 'why' ? [{ kind: 'answer', value: whyMailer }] : [];
}
