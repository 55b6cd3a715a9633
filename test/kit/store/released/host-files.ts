/** Writes the files and container labels that hosts keep, with the code of a past release. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Entry } from './fixture.ts';
import type { Find } from './release-source.ts';

/** Where the releases declare the schema of each JSON or YAML file. Put a new name in front of the old one. */
export const fileSchemas = {
  'agent.yaml': ['agentConfigSchema'],
  context: ['contextSchema'],
  'serving.json': ['serving-file:servingSchema'],
  'servers.json': ['serving-file:serversSchema'],
  'host.json': ['hostPkiSchema'],
  'joining.json': ['joiningSchema'],
  'secrets-key.json': ['secretsKeySchema'],
  'etcd.pid.json': ['pidFileSchema'],
  'images.json': ['imagesFileSchema', 'image-memory:schema'],
  'runs.json': ['runsFileSchema', 'run-file:schema'],
  'alerts.json': ['alertsFileSchema', 'alerts/copy:fileSchema'],
  'volume label': ['setLabelSchema'],
  'image volumes': ['imageVolumesFileSchema', 'image-files:notesSchema'],
  'storage pool': ['poolRecordSchema'],
  'failover state': ['savedFailoverSchema'],
  'mirror state': ['savedPrimarySchema'],
  'held secrets': ['heldSecretsSchema', 'held:noteSchema'],
  'step progress': ['savedProgressSchema', 'tree-run:journalSchema'],
  'log.json': ['logNoteSchema'],
  'deleted logs': ['deletedLogSchema', 'deleted-logs:rowSchema'],
  'sink positions': ['savedPositionsSchema', 'positions:savedSchema'],
  'service list': ['keptListSchema'],
  'mesh address': ['meshPlaceSchema', 'mesh/files:placeSchema'],
  'mesh peers': ['meshMemorySchema', 'mesh/files:memorySchema'],
  'firewall peers': ['firewall/core/memory:memorySchema'],
  'backup manifest': ['backup-manifest:manifestSchema'],
} as const;

const at = Date.UTC(2026, 0, 2, 3, 4);
const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');

async function clusterFile(find: Find): Promise<Entry[]> {
  const write = await find<(directory: string, id: string, origin: object) => void>('writeClusterId');
  const directory = mkdtempSync(join(tmpdir(), 'skep-freeze-'));
  write?.(directory, 'cluster-1', { isRestored: true });
  const stored: unknown = JSON.parse(readFileSync(join(directory, 'cluster.json'), 'utf8'));
  rmSync(directory, { recursive: true });
  return [{ kind: 'cluster.json', stored }];
}

/** Each release labels the members that it knows. */
const identity = {
  clusterId: 'cluster-1',
  cellId: 'h1',
  kind: 'lrp',
  guid: 'shop_db',
  index: 1,
  instanceGuid: 'instance-1',
  definition: '3',
  stopGraceMs: 5_000,
  dependencyDepth: 2,
  application: 'shop',
  domain: 'shop',
  isCopy: true,
  keepsFiles: true,
  isLimited: true,
  mac: '02:42:ac:11:00:02',
  volumes: [{ volumeId: 'volume-1', setId: 'set-1', epoch: 4, isReadOnly: false }],
  joined: ['/var/lib/data'],
  mirrored: 'volume-1',
  hides: 'secret',
  secretsStamp: 'stamp-1',
  logLimit: { lines: 100, bytes: 4_096 },
};

async function containerLabels(find: Find): Promise<Entry[]> {
  const labelsOf = await find<(of: object) => object>('container-view:labelsOf', 'container-labels:labelsOf');
  const identityOf = await find<(labels: unknown) => object>('identityOf');
  return [{}, { kind: 'task' }, { sidecar: 'proxy', turn: 1 }].map((more) => {
    const stored = labelsOf?.({ ...identity, ...more });
    return { kind: 'container labels', stored, read: identityOf?.(stored) };
  });
}

async function logSegment(find: Find): Promise<Entry[]> {
  const packBlock = await find<(head: object, text: string) => Buffer>('packBlock');
  const entryText = await find<(entry: object) => string>('log-entry:entryText');
  const segmentName = await find<(segment: object) => string>('segmentName');
  if (packBlock === undefined || entryText === undefined) return [];

  const entries = [
    { kind: 'line', at, stream: 'stdout', text: 'naïve “line”' },
    { kind: 'line', at, stream: 'stderr', text: 'first half', goesOn: true },
    { kind: 'gap', at, from: at - 1_000, reason: Object.keys((await find<object>('gapTexts')) ?? {})[0] },
    { kind: 'dropped', at, text: '7 lines dropped' },
  ];
  const head = { first: 10, count: entries.length, marks: 2, from: at - 1_000, to: at, cursor: 'cursor-1' };
  const segment = { first: head.first, times: { from: head.from, to: head.to } };
  const stored = base64(packBlock(head, entries.map(entryText).join('')));
  return [{ kind: 'log segment', key: segmentName?.(segment), stored, read: { segment, head, entries } }];
}

async function metricRows(find: Find): Promise<Entry[]> {
  const columns = await find<Record<string, string[]>>('metrics/core/rows:columns');
  const encodeRow = await find<(row: object) => Uint8Array>('metrics/core/rows:encodeRow');
  const pathOf = await find<(kind: string, name: string) => string>('metrics/core/rows:pathOf');
  if (columns === undefined || encodeRow === undefined) return [];

  return Object.entries(columns).map(([kind, measures]) => {
    const point = { at, ...Object.fromEntries(measures.map((measure, index) => [measure, index + 1])) };
    const read = { kind, name: 'web/0', point };
    return { kind: 'metrics row', key: pathOf?.(kind, read.name), stored: base64(encodeRow(read)), read };
  });
}

/** The files that have no schema. */
export async function otherFiles(find: Find): Promise<Entry[]> {
  const writers = [clusterFile, containerLabels, logSegment, metricRows];
  return (await Promise.all(writers.map((write) => write(find)))).flat();
}
