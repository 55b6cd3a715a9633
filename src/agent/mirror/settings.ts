/** Keeps Skep's settings loaded in a primary server, even while the user's configuration file has an error. */

import type { AssignedVolume } from '../../api/volumes/volume-protocol.ts';
import { type WalRetention, walRetention } from './core/retention.ts';
import type { MirrorHost, SavedPrimary } from './ports.ts';
import { followerPrefix, primaryConfig } from './postgres/core/command.ts';
import type { ServerObservation } from './postgres/core/queries.ts';
import type { ConfigStatus, PostgresServer } from './postgres/server.ts';

const diskEveryMs = 10_000;
const checkEveryMs = 2_000;
/** How long the server's processes get to read the file after a reload. */
const reloadMs = 3_000;
/** How long a follower's largest lag keeps determining the retention. */
const lagMemoryMs = 300_000;

export class PrimarySettings {
  /** The result of the last check of the user's files. */
  status: ConfigStatus = {};
  readonly #host: MirrorHost;
  readonly #key: string;
  #checkedAt = -Infinity;
  #reload: { readonly config: string; readonly at: number; readonly hadError: boolean } | undefined;
  #isVerified = false;
  /** Replaces the user's file during a reload, because PostgreSQL applies nothing if any file has an error. */
  #substitute: Record<string, string> | undefined;
  #disk = { freeBytes: 0, at: -Infinity };
  #lag = { bytes: 0, at: 0 };

  constructor(host: MirrorHost, key: string) {
    this.#host = host;
    this.#key = key;
  }

  /** Clears the settings state from before the server restarted. */
  reset(): void {
    this.status = {};
    this.#reload = this.#substitute = undefined;
  }

  /** Whether the server is known to use these settings, and nothing is left to do. */
  isSettled(state: SavedPrimary, record: AssignedVolume): boolean {
    const isCurrent = this.#reload?.config === this.#config(state, record);
    return isCurrent && this.#isVerified && this.#substitute === undefined;
  }

  async save(state: SavedPrimary, record: AssignedVolume): Promise<void> {
    await this.#readDisk();
    await this.#host.ports.primaryFiles.save(this.#key, state, this.#config(state, record, this.#substitute));
  }

  /** Reloads the server until it shows the settings. */
  async apply(
    server: PostgresServer,
    seen: ServerObservation,
    state: SavedPrimary,
    record: AssignedVolume,
  ): Promise<void> {
    const { clock } = this.#host;
    const now = clock.monotonic();
    await this.#readDisk();
    const bytes = Math.max(0, ...seen.streams.map(({ lagBytes }) => lagBytes));
    if (bytes >= this.#lag.bytes || now - this.#lag.at >= lagMemoryMs) this.#lag = { bytes, at: now };

    const config = this.#config(state, record);
    const last = this.#reload?.config === config ? this.#reload : undefined;
    this.#isVerified = last !== undefined && isLoaded(seen, state.awaited, this.#retention(state, record));
    if (last !== undefined && now - last.at < reloadMs) return;

    // The user's file is included again, so that it can be checked and their own reloads work.
    if (this.#substitute !== undefined || last === undefined) {
      this.#substitute = undefined;
      await this.save(state, record);
      await this.setAutoConfigHidden(state, record, false);
    }
    if (!this.#isVerified || now - this.#checkedAt >= checkEveryMs) await this.check(server);

    const hadError = this.status.error !== undefined;
    const isRepaired = last?.hadError === true && !hadError;
    if (this.#isVerified && !isRepaired) return;

    if (hadError) {
      this.#substitute = await server.loadedSettings();
      await this.save(state, record);
    }

    // Only the first error is reported, so a reload that has already failed points to that file too.
    const isAutoConfigBroken =
      hadError && (last?.hadError || this.status.error?.includes('postgresql.auto.conf'));
    if (isAutoConfigBroken && state.awaited === undefined && waitsForFollower(seen))
      await this.#reloadWithoutAutoConfig(server, state, record);
    else await server.reload();
    this.#reload = { config, at: clock.monotonic(), hadError };
  }

  /** No setting bypasses postgresql.auto.conf, but PostgreSQL skips it if it is unreadable. */
  async #reloadWithoutAutoConfig(
    server: PostgresServer,
    state: SavedPrimary,
    record: AssignedVolume,
  ): Promise<void> {
    await this.setAutoConfigHidden(state, record, true);
    try {
      await server.reload();
      await this.#host.clock.sleep(reloadMs, this.#host.signal);
      // An idle session reads the files only at its next query.
      await server.observe();
    } finally {
      await this.setAutoConfigHidden(state, record, false);
    }
  }

  async setAutoConfigHidden(
    state: SavedPrimary | undefined,
    { data, mirror }: AssignedVolume,
    isHidden: boolean,
  ): Promise<void> {
    const { ports, volumes } = this.#host;
    const subpath = mirror?.database?.subpath ?? state?.subpath;
    if (subpath !== undefined)
      await ports.databaseFiles.setAutoConfigHidden(volumes.folders.pathOf(data), subpath, isHidden);
  }

  async check(server: PostgresServer): Promise<void> {
    if (this.#substitute !== undefined) return;
    this.status = await server.checkConfig();
    this.#checkedAt = this.#host.clock.monotonic();
  }

  async #readDisk(): Promise<void> {
    const { volumes, clock } = this.#host;
    if (clock.monotonic() - this.#disk.at < diskEveryMs) return;

    const { freeBytes } = await volumes.folders.disk().catch(() => this.#disk);
    this.#disk = { freeBytes, at: clock.monotonic() };
  }

  #retention({ awaited }: SavedPrimary, { mirror, sets, data }: AssignedVolume): WalRetention | undefined {
    const newest = mirror?.followers.at(-1);
    if (newest === undefined) return undefined;

    return walRetention({
      isPaired: newest.id === awaited,
      lagBytes: this.#lag.bytes,
      volumeBytes: sets.find(({ id }) => id === data)?.bytes ?? 0,
      freeBytes: this.#disk.freeBytes,
    });
  }

  #config(state: SavedPrimary, record: AssignedVolume, substitute?: Record<string, string>): string {
    return primaryConfig(substitute ?? state.configFile, state.awaited, this.#retention(state, record));
  }
}

function isLoaded(
  seen: ServerObservation,
  awaited: string | undefined,
  retention: WalRetention | undefined,
): boolean {
  if (retention && (seen.keepMb !== retention.keepMb || seen.slotMb !== retention.slotMb)) return false;
  return awaited === undefined ? !waitsForFollower(seen) : seen.standbyNames === followerPrefix + awaited;
}

/** Commits keep waiting until the checkpointer has read the setting too. */
export const waitsForFollower = ({ standbyNames, hasWaitingCommits }: ServerObservation): boolean =>
  standbyNames === '' ? hasWaitingCommits : standbyNames.startsWith(followerPrefix);
