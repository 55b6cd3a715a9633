/**
 * `skep backup restore`: replaces the store of this host with the state in a backup. It builds the new store in
 * another directory and then renames it. The old store stays, with the time in its name.
 */

import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { basename } from 'node:path';
import { randomName } from '../base/core/rng.ts';
import { renameDurably } from '../base/durable.ts';
import { silentLog } from '../base/log.ts';
import { systemClock } from '../base/node/system-clock.ts';
import { systemRng } from '../base/node/system-rng.ts';
import type { Move } from '../model/recovery.ts';
import type { Restored } from '../model/restored.ts';
import { readBackup, type VerifiedBackup, verifyBackup } from '../store/backup-file.ts';
import type { Bbs } from '../store/bbs.ts';
import { decode, encode } from '../store/core/codec.ts';
import { parseKey } from '../store/core/keys.ts';
import type { Kind, RecordOf } from '../store/core/kinds.ts';
import { newEventKey } from '../store/new-event-key.ts';
import { type RestoredRecords, restoreRecords } from '../store/restore-records.ts';
import { revertedSettings } from '../wording/volumes/backup-text.ts';
import { keysFor, type SecretOptions, secretsIn } from './backup-secrets.ts';
import type { AgentConfig } from './core/agent-config.ts';
import type { TrustNote } from './core/restored-trust.ts';
import { checkBackup, type RestoreOptions, restoredRecord, stampOf } from './core/restoring.ts';
import { readClusterId, writeClusterId } from './data-directory.ts';
import { planDrill } from './drill.ts';
import { etcdProgram } from './etcd-program.ts';
import { checkRestoredMesh, restoredPlace } from './mesh/enter.ts';
import { endLeftEtcd, etcdDirectoryOf, holdServer, planAdoption, unfinished, withEtcd } from './new-store.ts';
import { PkiDirectory } from './pki-files.ts';

export interface RestoreRequest extends RestoreOptions, SecretOptions {
  readonly config: AgentConfig;
  readonly file: string;
  /**
   * Set when all of the backup's hosts are lost. This host then keeps its own mesh address, or stays without a mesh.
   */
  readonly move?: Move;
  readonly signal: AbortSignal;
  /** Prompts after all checks and before any change. Throws if the user declines. */
  confirm(backup: VerifiedBackup, hasOldStore: boolean): Promise<void>;
  say(line: string): void;
}

export interface Restoration extends RestoredRecords {
  readonly backup: VerifiedBackup;
  readonly skipped: readonly { readonly key: string; readonly reason: string }[];
  /** Secrets and credentials that this host has no key for. */
  readonly unreadable: readonly string[];
  /** Where the old store was moved, if there was one. */
  readonly movedTo: string | undefined;
  readonly restored: Restored;
  readonly trustNote: TrustNote | undefined;
}

/**
 * Replaces this host's store with a backup: validates, prompts, builds the new store in a staging directory and
 * switches over.
 * @throws SkepError with nothing changed, unless the message states otherwise
 */
export async function restore(request: RestoreRequest): Promise<Restoration> {
  const { config, signal, say } = request;
  const backup = await verifyBackup(request.file, signal);
  checkBackup(backup, readClusterId(config.dataDir), request);
  const meshHosts = request.move === undefined ? await recordsIn(backup, 'meshHost') : [];
  if (request.move === undefined) checkRestoredMesh(config, meshHosts);

  const lock = await holdServer(config, 'restore');
  try {
    const folder = etcdDirectoryOf(config);
    const secrets = await secretsIn(backup);
    const keys = secrets && (await keysFor(secrets, config.dataDir, request));
    const place = await restoredPlace(config, meshHosts, backup.header.clusterId);
    if ((await recordsIn(backup, 'clusterBackup')).length === 0)
      for (const line of revertedSettings(await recordsIn(backup, 'volume'))) say(`Not restored for ${line}`);
    await request.confirm(backup, existsSync(folder));

    if (await endLeftEtcd(config, folder)) say('Stopped the etcd process left running by the agent.');
    const { at: asOf, revision } = backup.header;
    const restored = restoredRecord('backup', { asOf, revision }, systemClock.now());
    const staging = await clearStaging(config, folder);
    const placed = { ...request, config: { ...config, address: place?.address ?? config.address } };
    const { certificates, ...built } = await buildStore({ request: placed, backup, staging, restored });

    try {
      keys?.held.save();
      // Do this before writing the certificates, which tell a retry that the saved mesh address belongs to this
      // cluster.
      await place?.enter();
      if (certificates !== undefined) new PkiDirectory(config.dataDir).writeHost(certificates);
      const movedTo = await switchStores(folder, staging, restored.at);
      writeClusterId(config.dataDir, certificates?.clusterId ?? backup.header.clusterId, {
        isRestored: true,
      });
      return { ...built, backup, skipped: backup.corrupt, unreadable: keys?.closed ?? [], movedTo, restored };
    } catch (error) {
      const next = 'Then run the command again before starting the agent';
      throw unfinished(error, 'this host was only partially restored', next);
    }
  } finally {
    lock.close();
  }
}

/** Clears the staging directory left by an interrupted restore, and returns its path. */
async function clearStaging(config: AgentConfig, folder: string): Promise<string> {
  const staging = `${folder}.restoring`;
  await endLeftEtcd(config, staging);
  await rm(staging, { recursive: true, force: true });
  return staging;
}

async function recordsIn<K extends Kind>(backup: VerifiedBackup, kind: K): Promise<RecordOf<K>[]> {
  const records: RecordOf<K>[] = [];
  for await (const portion of readBackup(backup)) {
    for (const { key, value } of portion) {
      if (parseKey(key)?.kind !== kind || backup.corrupt.some((one) => one.key === key)) continue;
      const record = decode(kind, value);
      if (record.ok) records.push(record.value);
    }
  }
  return records;
}

interface Building {
  readonly request: RestoreRequest;
  readonly backup: VerifiedBackup;
  readonly staging: string;
  readonly restored: Restored;
}

/** Builds the new store in a directory of its own, and changes nothing else. If that fails, it removes the directory. */
async function buildStore({ request, backup, staging, restored }: Building) {
  const { config, move, signal } = request;
  const how = { dataDir: staging, initialClusterState: 'new', clusterToken: randomName(systemRng) } as const;
  const skip = new Set(backup.corrupt.map(({ key }) => key));
  const onProgress = reportProgress(request, backup);
  const {
    puts: aboutTrust,
    note: trustNote,
    signed,
    isNeeded,
    admit,
  } = await (move?.drillOf === undefined
    ? planAdoption(config, backup, move && restored.at)
    : planDrill(config, backup, restored.at));

  const pki = new PkiDirectory(staging);
  try {
    if (signed !== undefined) pki.writeHost(signed);
    // Use the agent's etcd binary, which may be older than the release's and must be able to open the new store.
    const { binary } = await etcdProgram(config, silentLog);
    return await withEtcd({ ...config, dataDir: staging }, { ...how, binary }, signal, async (bbs) => {
      const server = config.name;
      const built = await restoreRecords({
        bbs,
        file: backup,
        skip,
        restored,
        server,
        move,
        admit,
        signal,
        onProgress,
      });
      if (aboutTrust.length > 0) await bbs.commit([{ compare: [], puts: aboutTrust }], { signal });
      await recordEvent(bbs, server, { backup, restored, signal });
      return { ...built, trustNote, certificates: isNeeded ? signed : undefined };
    });
  } catch (error) {
    await rm(staging, { recursive: true, force: true });
    throw error;
  } finally {
    await rm(pki.path, { recursive: true, force: true });
  }
}

/** Returns a callback that prints the restored record count every two seconds. */
function reportProgress(request: RestoreRequest, { trailer }: VerifiedBackup): (records: number) => void {
  let reportedAt = systemClock.monotonic();
  return (records) => {
    if (systemClock.monotonic() - reportedAt < 2_000) return;
    reportedAt = systemClock.monotonic();
    request.say(`Restored ${records} of about ${trailer.records} records.`);
  };
}

async function recordEvent(
  bbs: Bbs,
  server: string,
  { backup, restored, signal }: Pick<Building, 'backup' | 'restored'> & Pick<RestoreRequest, 'signal'>,
): Promise<void> {
  const { header } = backup;
  const message = `restored the cluster state as of ${new Date(header.at).toISOString()} (revision ${header.revision}) from ${basename(backup.path)}`;
  const cause = { code: 'restored', since: header.at };
  const event = { v: 1, type: 'backup.restored', at: restored.at, subject: server, message, cause } as const;
  const key = newEventKey(restored.at, systemRng);
  await bbs.commit([{ compare: [], puts: [{ key, value: encode('event', event) }] }], { signal });
}

/**
 * Moves the old store aside, puts the new one in its place, and returns where the old one is. If it is interrupted in
 * between, there is no store, and the command can be repeated.
 */
async function switchStores(folder: string, staging: string, at: number): Promise<string | undefined> {
  let movedTo: string | undefined;
  if (existsSync(folder)) {
    movedTo = `${folder}.before-restore-${stampOf(at)}`;
    await renameDurably(folder, movedTo);
  }
  await renameDurably(staging, folder);
  return movedTo;
}
