/** Explains disk usage that has no page of its own, and shows how to investigate it on the host. */

import type { DiskConsumer, FileSystemUsage } from '../../../api/cells/host-inspection.ts';
import { fileSystemText, searchFromPercent, unlistedName } from '../../../api/cells/host-inspection.ts';
import { formatBytes, shellWord } from '../../../base/core/text.ts';
import type { Page } from '../page.ts';
import { resourceOf } from '../resource.ts';
import type { TextLine } from '../text-line.ts';
import { textPage } from '../text-page.ts';

const step = (text: string, command: string): TextLine[] => [
  { text: '' },
  { text },
  { text: `  ${command}`, role: 'strong' },
];

function stepsFor(disk: FileSystemUsage, { kind, name }: DiskConsumer): TextLine[] {
  if (kind === 'container' || name === 'Docker build cache')
    return step("To see Docker's disk usage, run on the host:", 'sudo docker system df -v');

  const path = shellWord(name.startsWith('/') ? name : disk.path);
  // On an overlay, -x skips the files, because they report another device.
  const flags = disk.type === 'overlay' ? '-h --exclude=/proc' : '-xh';
  const largest = step(
    'To list the largest directories, run on the host:',
    `sudo du ${flags} --max-depth=3 ${path} | sort -h | tail -20`,
  );
  if (name !== unlistedName) return largest;

  return [
    { text: '' },
    {
      text: `This is the used space that no other row accounts for, such as the operating system. Skep searches it for large files once the disk is ${searchFromPercent}% full.`,
    },
    ...largest,
    ...step('Deleted files use space until they are closed. To list them:', `sudo lsof -a +L1 ${path}`),
  ];
}

export const consumerPage = (host: string, disk: FileSystemUsage, consumer: DiskConsumer): Page =>
  textPage({
    crumb: `usage(${host})`,
    title: `disk usage on ${host}`,
    wants: [],
    resource: () => resourceOf({ kind: 'cell', id: host }, {}),
    command: () => `skep host show ${host}`,
    lines: () => [
      { text: `${consumer.name}: ${formatBytes(consumer.bytes)}`, role: 'title' },
      { text: fileSystemText(disk), role: 'dim' },
      ...stepsFor(disk, consumer),
      { text: '' },
      { text: `Press S for a shell on ${host}, or use SSH if host shells are disabled.` },
    ],
  });
