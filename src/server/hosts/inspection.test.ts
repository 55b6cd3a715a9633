/** Disk usage and processes, from a host that answers on its streams. */
import { expect, test } from 'vitest';
import { buildCell } from '../../../test/kit/builders.ts';
import { runCli } from '../../../test/kit/cli/cli-run.ts';
import { answerCell, startScenario } from '../../../test/kit/problems/scenario.ts';
import { buildVolume } from '../../../test/kit/volumes/volume-play.ts';
import { until } from '../../../test/kit/wait.ts';
import type { HostDisks } from '../../api/cells/host-inspection.ts';
import { problemList } from '../../api/status/problem.ts';
import type { CellId } from '../../model/ids.ts';
import { summarizeConsumers } from './core/disk-consumers.ts';
import { diskProblems } from './core/host-problems.ts';
import { diskAlertDetails, inspectionHandlers } from './inspection.ts';

const mib = 2 ** 20;
const id = 'a' as CellId;
const consumers = [
  { kind: 'volume', name: 'data', copy: 'old', bytes: 0 },
  { kind: 'container', name: 'web/0', bytes: 600 * mib },
  ...Array.from({ length: 12 }, (_, at) => ({ kind: 'logs', name: `job/${at}`, bytes: 10 * mib })),
];
const disk = {
  path: '/',
  type: 'ext4',
  totalBytes: 1_000 * mib,
  usedBytes: 980 * mib,
  freeBytes: 20 * mib,
  consumers,
};
const disks: HostDisks = { fileSystems: [disk], isScanning: false, warnings: [] };

const start = () => startScenario({ records: [{ cells: [buildCell('a')] }] });

test('the consumers add up to the used space, and old copies are recognised', () => {
  const old = { id: 'old', kind: 'aside', cellId: id, epoch: 1, at: 0, bytes: 200 * mib } as const;
  const summary = summarizeConsumers(disk, [buildVolume('data', 'a', { sets: [old] })]);

  expect(summary.slice(0, 4).map(({ kind, name, bytes }) => `${kind}: ${name} ${bytes / mib}`)).toEqual([
    'container: web/0 600',
    'old copy: data 200',
    'other: everything else 60',
    'logs: 4 more 40',
  ]);
  expect(summary.reduce((sum, { bytes }) => sum + bytes, 0)).toBe(disk.usedBytes);
});

test('skep host show separates reservations from real usage, and lists Compose projects', async () => {
  const api = await start();
  const run = runCli(['host', 'show', 'a'], { server: api.socketPath });
  await answerCell(api, disks);
  await answerCell(api, [{ name: 'wiki', directory: '/srv/wiki', containers: 2, running: 1 }]);

  expect(await run.code).toBe(0);
  expect(run.out.text).toContain('wiki (1/2 running) in /srv/wiki');
  expect(run.out.text).toMatch(/^Disk: .* unreserved$/m);
  expect(run.out.text).toMatch(/\/ is 98% full \(20M free of 1000M\)\n +600M +container +web\/0/);
});

test('a disk alert names the largest consumers', async () => {
  const api = await start();
  const details = diskAlertDetails(api.context, { code: 'disk.full', subject: 'a:/data' }, api.signal);
  await answerCell(api, disks);
  expect(await details).toEqual([expect.stringContaining('Largest: web/0 (container, 600M)')]);
});

test.each([
  [['viewer'], false],
  [['viewer', 'console'], false],
  [['operator'], false],
  [['operator', 'console'], true],
] as const)('command lines for %j: %s', async (roles, withCommands) => {
  const api = await start();
  const caller = {
    name: 'ann',
    actor: 'ann',
    roles,
    how: 'certificate',
    address: undefined,
  } as const;
  const answer = inspectionHandlers.listHostProcesses(
    api.context,
    { params: { id } },
    { actor: 'ann', caller, signal: api.signal },
  );

  await until(() => api.opened.length > 0);
  expect(api.opened[0]?.request).toEqual({ kind: 'processes', withCommands });
  await answerCell(api, { rows: [] });
  await answer;
});

test.each([
  [{ mountPoint: '/srv', hasImages: false }, 'a: the disk at /srv is 98% full', ['host']],
  [{ mountPoint: '/', hasImages: true }, 'a: the disk at / is 98% full', ['host', 'image']],
  [{}, 'a: the disk that stores its containers is 98% full', ['host', 'image']],
])(
  'the problem for %j names the disk, and suggests pruning only if it has the images',
  (disk, text, commands) => {
    const [found] = problemList(diskProblems([{ cellId: 'a', percent: 98, ...disk }]));
    expect([found?.text, found?.ways?.map(({ command }) => command?.[0])]).toEqual([text, commands]);
  },
);
