/** Everything that a past release stored must still open, with no field lost. See test/kit/store/released/freeze.ts. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { z } from 'zod';
import { identityOf } from '../../src/agent/docker/container-view.ts';
import { savedFailoverSchema } from '../../src/agent/failover/ports.ts';
import { imageVolumesFileSchema } from '../../src/agent/host/image-files.ts';
import { imagesFileSchema } from '../../src/agent/host/image-memory.ts';
import { runsFileSchema } from '../../src/agent/host/run-file.ts';
import { savedPositionsSchema } from '../../src/agent/log-sinks/core/positions.ts';
import { parseEntries } from '../../src/agent/logs/core/log-entry.ts';
import { segmentsOf } from '../../src/agent/logs/core/segment.ts';
import { logNoteSchema } from '../../src/agent/logs/core/stored-log.ts';
import { deletedLogSchema } from '../../src/agent/logs/deleted-logs.ts';
import { blocksIn, blockText } from '../../src/agent/logs/log-blocks.ts';
import { decodeRows, nameOf } from '../../src/agent/metrics/core/rows.ts';
import { savedPrimarySchema } from '../../src/agent/mirror/ports.ts';
import { heldSecretsSchema } from '../../src/agent/secrets/held.ts';
import { savedProgressSchema } from '../../src/agent/steps/tree-run.ts';
import { setLabelSchema } from '../../src/agent/volumes/core/set-label.ts';
import { contextSchema } from '../../src/cli/core/context.ts';
import { agentConfigSchema } from '../../src/daemon/core/agent-config.ts';
import { hasRestoredClusterId, readClusterId } from '../../src/daemon/data-directory.ts';
import { meshMemorySchema, meshPlaceSchema } from '../../src/daemon/mesh/files.ts';
import { hostPkiSchema, joiningSchema, secretsKeySchema } from '../../src/daemon/pki-files.ts';
import { serversSchema, servingSchema } from '../../src/daemon/serving-file.ts';
import { manifestSchema } from '../../src/model/backup-manifest.ts';
import { previousFormat } from '../../src/model/release.ts';
import { poolRecordSchema } from '../../src/model/storage-pool.ts';
import { keptListSchema } from '../../src/router/core/kept-list.ts';
import { memorySchema } from '../../src/router/firewall/core/memory.ts';
import { alertsFileSchema } from '../../src/server/alerts/copy.ts';
import { decode, encode, type RecordValue } from '../../src/store/core/codec.ts';
import * as keys from '../../src/store/core/keys.ts';
import { type Kind, kindRows } from '../../src/store/core/kinds.ts';
import { misplaced } from '../../src/store/core/misplaced.ts';
import { pidFileSchema } from '../../src/store/etcd/etcd-process.ts';
import { type Entry, readFixture, releaseCommits } from '../kit/store/released/fixture.ts';
import type { fileSchemas } from '../kit/store/released/host-files.ts';
import { plainRecords } from './stored-fields.ts';

const todaysFiles: Record<keyof typeof fileSchemas, z.ZodType> = {
  'agent.yaml': agentConfigSchema,
  context: contextSchema,
  'serving.json': servingSchema,
  'servers.json': serversSchema,
  'host.json': hostPkiSchema,
  'joining.json': joiningSchema,
  'secrets-key.json': secretsKeySchema,
  'etcd.pid.json': pidFileSchema,
  'images.json': imagesFileSchema,
  'runs.json': runsFileSchema,
  'alerts.json': alertsFileSchema,
  'volume label': setLabelSchema,
  'image volumes': imageVolumesFileSchema,
  'storage pool': poolRecordSchema,
  'failover state': savedFailoverSchema,
  'mirror state': savedPrimarySchema,
  'held secrets': heldSecretsSchema,
  'step progress': savedProgressSchema,
  'log.json': logNoteSchema,
  'deleted logs': deletedLogSchema,
  'sink positions': savedPositionsSchema,
  'service list': keptListSchema,
  'mesh address': meshPlaceSchema,
  'mesh peers': meshMemorySchema,
  'firewall peers': memorySchema,
  'backup manifest': manifestSchema,
};
const schemas: Record<string, z.ZodType | undefined> = { ...plainRecords, ...todaysFiles };

const bytesOf = ({ stored }: Entry): Buffer => Buffer.from(stored as string, 'base64');

/** Readers for the files that have no schema. Each returns the shape of the entry's `read`. */
const readers: Record<string, ((entry: Entry) => unknown) | undefined> = {
  'container labels': ({ stored }) => identityOf(stored as Record<string, string>),
  'cluster.json'({ stored }) {
    const directory = mkdtempSync(join(tmpdir(), 'skep-released-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    writeFileSync(join(directory, 'cluster.json'), JSON.stringify(stored));
    return { clusterId: readClusterId(directory), isRestored: hasRestoredClusterId(directory) };
  },
  'log segment'(entry) {
    const [head] = blocksIn(bytesOf(entry));
    const text = head && blockText(head)?.toString();
    return { segment: segmentsOf([entry.key ?? ''])[0], head, entries: parseEntries(text ?? '') };
  },
  'metrics row'(entry) {
    const { kind } = entry.read as { kind: Parameters<typeof nameOf>[0] };
    const points: object[] = [];
    decodeRows(kind, bytesOf(entry), (point) => points.push(point));
    return { kind, name: nameOf(kind, entry.key ?? ''), point: points[0] };
  },
};

function decoded(kind: Kind, text: string) {
  const result = decode(kind, text);
  if (!result.ok) throw new Error(`cannot read the ${kind}: ${result.reason}`);
  return result.value;
}

function checkRecord(kind: Kind, { key = '', stored, read }: Entry): void {
  const record = decoded(kind, JSON.stringify(stored));
  expect(record).toMatchObject(read ?? { ...(stored as object), v: 1 });

  const rewritten = encode(kind, record);
  expect(decoded(kind, rewritten)).toEqual(record);
  expect(JSON.parse(rewritten).v, 'rewriting it would block a rollback').toBeLessThanOrEqual(previousFormat);

  if (kind === 'revision') return expect(key.startsWith(keys.revisionPrefix)).toBe(true);
  const parsedKey = keys.parseKey(key);
  expect(parsedKey?.kind).toBe(kind);
  expect(parsedKey && misplaced(parsedKey, record as RecordValue)).toBeUndefined();
}

function checkEntry(entry: Entry): void {
  const { kind, key, stored, read = stored } = entry;
  if (kind in kindRows) return checkRecord(kind as Kind, entry);

  expect(readers[kind]?.(entry) ?? schemas[kind]?.parse(stored)).toMatchObject(read as object);
  if (kind in plainRecords) expect([...Object.values(keys), keys.pushedImageKey('web')]).toContain(key);
}

const releases = releaseCommits.map((commit) => {
  const fixture = readFixture(commit);
  return { commit, ...fixture, byKind: Map.groupBy(fixture.entries, ({ kind }) => kind) };
});

describe.each(releases)('$commit ($version)', ({ commit, kinds, byKind }) => {
  test.each([...byKind])('%s opens', (_, entries) => {
    for (const entry of entries) checkEntry(entry);
  });

  test('has a fixture for each of its record kinds, and for everything that its predecessor stored', () => {
    const predecessor = releases[releaseCommits.indexOf(commit) - 1];
    expect([...kinds, ...(predecessor?.byKind.keys() ?? [])].filter((kind) => !byKind.has(kind))).toEqual([]);
  });
});

test('the last release is frozen, with every record kind and file', () => {
  const pinned =
    readFileSync(new URL('released-fields.txt', import.meta.url), 'utf8').match(/(?<=^(\d )?)[a-z]\w*/gm) ??
    [];
  const kinds = new Set([...pinned, ...Object.keys(todaysFiles), ...Object.keys(readers)]);
  // Requests to hosts are not stored.
  kinds.delete('request');

  expect(releases).toHaveLength(previousFormat);
  expect([...kinds].filter((kind) => !releases.at(-1)?.byKind.has(kind))).toEqual([]);
});
