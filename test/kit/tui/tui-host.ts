/** A host whose disk is nearly full, because one container wrote 31 GiB. */

import type { HostDisks, HostProcess } from '../../../src/api/cells/host-inspection.ts';
import type { RouteName } from '../../../src/api/endpoints.ts';
import { problemList } from '../../../src/api/status/problem.ts';
import { diskProblems } from '../../../src/server/hosts/core/host-problems.ts';
import type { Data, Want } from '../../../src/tui/core/page.ts';
import type { Size } from '../../../src/tui/core/screen/key.ts';
import { firstLine } from '../../../src/wording/status/first-line.ts';
import type { TuiApp } from './tui-app.ts';
import { driveTui } from './tui-app.ts';
import { clusterNow, clusterStatusOf } from './tui-cluster.ts';
import { clusterView } from './tui-cluster-panes.ts';
import { detailData } from './tui-details-data.ts';
import { sampleOf } from './tui-samples.ts';
import { answerView } from './view-server.ts';

const gib = 2 ** 30;

const fullDisks: HostDisks = {
  isScanning: false,
  warnings: [],
  fileSystems: [
    {
      path: '/',
      type: 'ext4',
      totalBytes: 50 * gib,
      usedBytes: 49 * gib,
      freeBytes: gib,
      consumers: [
        { kind: 'container', name: 'worker/0', instance: 'worker/0', bytes: 31 * gib },
        { kind: 'images', name: '23 images', bytes: 9.4 * gib },
        { kind: 'other', name: 'everything else', bytes: 5.5 * gib },
        { kind: 'logs', name: '/var/log', bytes: 3.1 * gib },
      ],
    },
    {
      path: '/srv',
      type: 'xfs',
      totalBytes: 200 * gib,
      usedBytes: 84 * gib,
      freeBytes: 116 * gib,
      consumers: [
        { kind: 'volume', name: 'shop/db', copy: 'c2', bytes: 46 * gib },
        { kind: 'old copy', name: 'shop/db', copy: 'c1', bytes: 38 * gib },
      ],
    },
  ],
};

const processes = (
  [
    ['python3 worker.py --queue orders', 312, 1.9, 'worker/0'],
    ['postgres -D /var/lib/postgresql/data', 148, 12.4, 'db/0'],
    ['rsync -a /srv/archive /mnt/usb', 64, 0.04],
    ['gunicorn -w 4 shop:app', 41, 0.7, 'api/1'],
    ['nginx -g daemon off;', 9, 0.02, 'web/2'],
    ['dockerd -H fd://', 3, 0.11],
    ['redis-server *:6379', 2, 2.1, 'cache/0'],
    ['sshd -D', 0, 0.01],
  ] as const
).map(
  ([command, cpuPercent, memory, container], at): HostProcess => ({
    pid: 9_140 - 1_117 * at,
    name: command.split(' ')[0] ?? '',
    command,
    cpuPercent,
    memoryBytes: memory * gib,
    container,
  }),
);

const instances = processes.flatMap(({ container: key, cpuPercent: cpu, memoryBytes }) =>
  key
    ? {
        key,
        values: {
          instance: key,
          cell: 'host-b',
          state: 'RUNNING',
          cpu,
          memoryUsedMb: memoryBytes / 2 ** 20,
          reason: '',
          since: clusterNow - 7_200_000,
        },
      }
    : [],
);

const points = Array.from({ length: 16 }, (_, minute) => ({
  at: sampleOf(0, true).at - (15 - minute) * 60_000,
  minutes: 1,
  cpuPercent: minute === 6 ? 100 : 25 + ((minute * 17) % 40),
  memoryBytes: (22 + minute) * gib,
  rxBytesPerS: (1 + ((minute * 5) % 7)) * 2 ** 21,
  ioBytesPerS: (2 + minute + ((minute * 3) % 5)) * 2 ** 22,
}));

const answers: Partial<Record<RouteName, unknown>> = {
  getHostDisks: fullDisks,
  listComposeProjects: { rows: [] },
  listHostProcesses: { rows: processes },
  getMetricHistory: { series: [{ points }] },
};

/** The whole UI on its first page. */
export function openFullHost(
  size: Size = { columns: 80, rows: 24 },
  overrides: Partial<Record<RouteName, Data>> = {},
): TuiApp {
  const problems = problemList(diskProblems([{ cellId: 'host-b', percent: 98, mountPoint: '/' }]));
  const status = { ...clusterStatusOf('healthy'), problemList: problems, verdict: firstLine(problems, []) };

  function data(want: Want): readonly Data[] {
    if (want.kind !== 'poll') return detailData(want);
    const value = want.route === 'status' ? status : answers[want.route];
    return value === undefined ? detailData(want) : [overrides[want.route] ?? { kind: 'answer', value }];
  }

  const app = driveTui({
    size,
    now: clusterNow,
    rows: () => [],
    answer: (query) => answerView(query.scope?.cell ? instances : clusterView('healthy', query), query),
    home: (pages) => pages.list({ kind: 'lrps' }),
    settings: { mouse: true },
    data,
  });
  app.send({ kind: 'status', status, skewMs: 0 });
  return app;
}
