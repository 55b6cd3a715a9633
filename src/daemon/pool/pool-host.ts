/** The paths, record and tools of this host's storage pool. This directory runs as root, outside the agent. */

import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pointsName } from '../../agent/host/point-directories.ts';
import { inferPoolRecord } from '../../agent/host/pool-status.ts';
import { volumeDirectories } from '../../agent/host/volume-directories.ts';
import type { VolumeDirectories } from '../../agent/volumes/directories.ts';
import { invalidState, messageOf, SkepError } from '../../base/core/errors.ts';
import { readJson } from '../../base/core/read-json.ts';
import { writeDurably } from '../../base/durable.ts';
import { systemClock } from '../../base/node/system-clock.ts';
import { outputOfFailure, runShortProgram } from '../../base/short-program.ts';
import { type PoolRecord, poolPaths, poolRecordName, poolRecordSchema } from '../../model/storage-pool.ts';
import { remountHint } from '../../wording/volumes/storage-pool.ts';
import type { AgentConfig } from '../core/agent-config.ts';

const programDeadlineMs = 60 * 60_000;

export class PoolHost {
  readonly config: AgentConfig;
  readonly signal: AbortSignal;
  readonly report: (line: string) => void;
  /** The volume directory, where the pool is mounted. */
  readonly root: string;
  readonly directory: string;
  readonly file: string;
  readonly originals: string;
  /** Where the pool is mounted while it is being filled. */
  readonly staging: string;
  readonly recordPath: string;
  readonly points: string;
  #inferred: PoolRecord | undefined;

  constructor(config: AgentConfig, signal: AbortSignal, report: (line: string) => void) {
    this.config = config;
    this.signal = signal;
    this.report = report;
    this.root = resolve(this.volumes().root);
    const { directory, file, originals } = poolPaths(this.root);
    this.directory = directory;
    this.file = file;
    this.originals = originals;
    this.staging = join(this.directory, 'staging');
    this.points = join(this.root, pointsName);
    this.recordPath = join(config.dataDir, poolRecordName);
  }

  volumes(volumeDir = this.config.cell.volumeDir): VolumeDirectories {
    return volumeDirectories({ dataDir: this.config.dataDir, volumeDir, clock: systemClock });
  }

  /** Lets a mounted pool be managed without a readable record. The next change writes a new one. */
  async inferRecord(): Promise<void> {
    const [record, device] = await Promise.all([inferPoolRecord(this.root), findDevice(this.root)]);
    if (record === undefined || device === undefined) return;

    this.#inferred = {
      ...record,
      uuid: await readUuid(record.file ?? device),
      device: record.file ? undefined : device,
    };
  }

  /** Moving the originals aside activates the pool, even if the host crashed before recording it. */
  readRecord(): PoolRecord | undefined {
    if (!existsSync(this.recordPath)) return this.#inferred;

    const record = readJson(poolRecordSchema, readFileSync(this.recordPath, 'utf8')) ?? this.#inferred;
    if (record === undefined)
      throw invalidState(`${this.recordPath} is damaged, and the pool is not mounted`, remountHint);
    if (record.isActive || !existsSync(this.originals)) return record;
    return { ...record, isActive: true, originals: [this.originals] };
  }

  async saveRecord(change: Partial<PoolRecord>): Promise<void> {
    const record = poolRecordSchema.parse({ ...this.readRecord(), ...change });
    await writeDurably(this.recordPath, `${JSON.stringify(record)}\n`);
  }
}

/** Ignores interrupts, so that it also works during cleanup. */
export async function run(program: string, ...args: readonly string[]): Promise<string> {
  try {
    const limits = { deadlineMs: programDeadlineMs, maxOutputBytes: 2 ** 26 };
    return (await runShortProgram(program, args, limits)).stdout.trim();
  } catch (cause) {
    const reason = outputOfFailure(cause).stderr.trim().slice(-1_000) || messageOf(cause);
    const hint = 'fix the cause, then run the same command again';
    throw new SkepError('InvalidStateTransition', reason, { cause, hint });
  }
}

export const succeeds = (work: Promise<unknown>): Promise<boolean> =>
  work.then(
    () => true,
    () => false,
  );

export const isMountPoint = (path: string): Promise<boolean> => succeeds(run('mountpoint', '-q', path));

export const findDevice = (mountPoint: string): Promise<string | undefined> =>
  run('findmnt', '--noheadings', '--first-only', '--output=SOURCE', '--mountpoint', mountPoint).catch(
    () => undefined,
  );

export const readUuid = (path: string): Promise<string> =>
  run('blkid', '--probe', '--match-tag=UUID', '--output=value', path).catch(() => '');
