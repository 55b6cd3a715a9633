/** A host's file systems, each with what uses its space and a way to free some. */

import type { DiskConsumer, FileSystemUsage } from '../../../api/cells/host-inspection.ts';
import { freeSpaceText, usedPercent } from '../../../api/cells/host-inspection.ts';
import { formatBytes } from '../../../base/core/text.ts';
import { volumeIdOf } from '../../../model/volume-use.ts';
import { instanceNamed } from '../actions/subject.ts';
import { answerOf } from '../answer-lines.ts';
import { say } from '../dialogs/plan-lines.ts';
import { commandQuestion } from '../dialogs/question.ts';
import { asks, copies, opens } from '../keys.ts';
import type { Content, RowsContext } from '../lists/list-spec.ts';
import type { Does, Row } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import { levelRole } from '../screen/meter.ts';
import type { Role } from '../screen/theme.ts';
import { localColumn } from '../table.ts';
import { volumePage } from '../volumes/volume-pages.ts';
import { waitingText } from '../waiting.ts';
import { consumerPage } from './consumer-page.ts';

const nameColumns = 28;

/** Keeps the end of a long path, which is the most informative part. Enter shows the full path. */
const shortenPath = (name: string): string =>
  name.startsWith('/') && name.length > nameColumns ? `...${name.slice(3 - nameColumns)}` : name;

const columns = [
  localColumn('name', 'NAME', 1, [14, nameColumns + 2]),
  localColumn('size', 'USED', 1, [6, 6], 'count'),
  { ...localColumn('percent', 'USE%', 1, [4, 16], 'count'), bar: true as const },
  localColumn('kind', 'DETAILS', 1, [18, 20]),
];

const kindRoles: Readonly<Record<string, Role>> = {
  container: 'chart1',
  volume: 'chart2',
  images: 'chart3',
  logs: 'name5',
  other: 'dim',
};

const removal = (title: string, effect: string, command: readonly string[]): Does =>
  asks(() =>
    commandQuestion(command, { title, verb: 'Clean up', danger: true, parts: { changes: say(effect) } }),
  );

function cleanUp(host: string, { kind, name, bytes, instance, copy }: DiskConsumer): Does {
  const size = formatBytes(bytes);
  if (kind === 'images')
    return removal(
      `Remove unused images from ${host}`,
      'deletes the images that Skep pulled or pushed and that no workload needs',
      ['image', 'prune', '--host', host],
    );
  if ((kind === 'old copy' || kind === 'snapshot') && copy)
    return removal(
      `Delete this ${kind} of ${name}`,
      `permanently deletes ${size}. The volume's current data is kept`,
      ['volume', 'rm', `${name}@${copy}`],
    );
  if (instance)
    return removal(
      `Recreate ${instance}`,
      `restarts it in a new container, which discards the ${size} that it wrote outside its volumes. This can cause downtime`,
      ['restart', '--recreate', instance],
    );

  if (copy) return 'Skep never cleans up volume data. Press Enter to open the volume';
  if (kind === 'logs') return 'logs are deleted by rotation: lower their size limit to free this space';
  return 'Skep cannot delete this. Press S for a shell on the host';
}

function consumerRow(host: string, disk: FileSystemUsage, consumer: DiskConsumer, pages: PageFactories): Row {
  const { kind, name, bytes, instance = '', copy = '' } = consumer;
  const subject = instanceNamed(instance);
  const percent = Math.min(100, (100 * bytes) / Math.max(1, disk.usedBytes + disk.freeBytes));

  return {
    key: `${disk.path} ${kind} ${name} ${copy}`,
    parent: disk.path,
    values: { name: shortenPath(name), size: formatBytes(bytes), percent, kind },
    order: { size: bytes },
    meterRole: kindRoles[kind] ?? 'chart4',
    keys: {
      cleanUp: cleanUp(host, consumer),
      enter: opens(() => consumerPage(host, disk, consumer)),
      ...(subject && { enter: opens(() => pages.instance(subject)) }),
      ...(kind === 'images' && { enter: opens(() => pages.images(host)) }),
      ...(copy !== '' && { enter: opens(() => volumePage(volumeIdOf(name))) }),
      copy: copies(name),
    },
  };
}

function diskRows(host: string, disk: FileSystemUsage, pages: PageFactories): Row[] {
  const { path, usedBytes, consumers } = disk;
  const percent = usedPercent(disk);
  const disposable = consumers.find(({ kind, copy }) => kind === 'images' || (kind === 'old copy' && copy));

  const head: Row = {
    key: path,
    values: { name: path, size: formatBytes(usedBytes), percent, kind: freeSpaceText(disk) },
    order: { size: usedBytes },
    role: 'strong',
    severity: levelRole(percent),
    keys: {
      cleanUp: disposable ? cleanUp(host, disposable) : `${path} has no images or old copies to clean up`,
    },
  };
  return [head, ...consumers.map((consumer) => consumerRow(host, disk, consumer, pages))];
}

export function disksContent(host: string, context: RowsContext, pages: PageFactories): Content {
  const {
    fileSystems = [],
    warnings = [],
    isScanning,
    pool,
  } = answerOf(context.facts, 'disks', 'getHostDisks') ?? {};
  const isFirstScan = isScanning && fileSystems.every(({ consumers }) => consumers.length === 0);

  return {
    above: [
      ...(pool === undefined ? [] : [{ text: pool }]),
      ...(isFirstScan
        ? [{ text: 'Measuring disk usage', role: 'dim' as const }]
        : warnings.map((text) => ({ text, role: 'warn' as const }))),
    ],
    columns,
    rows: fileSystems.flatMap((disk) => diskRows(host, disk, pages)),
    none: missingAnswerText(context, 'disks'),
  };
}

/** Why a panel is empty. A list records `ResourceNotFound` as a problem without text. */
export function missingAnswerText(context: RowsContext, want: string): string {
  const { answers, problems } = context.facts;
  if (want in answers || problems[want] === '') return `no ${want} found`;
  return problems[want] ?? waitingText(context, `its ${want}`);
}
