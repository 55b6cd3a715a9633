/** Builds the ports for PostgreSQL mirrors on this host's files, HAProxy and the container engine. */
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { chmod, mkdir, readdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { connectEngine, findEngine } from '../agent/docker/engine.ts';
import { findImage } from '../agent/docker/image-store.ts';
import { databaseFiles } from '../agent/host/database-files.ts';
import {
  type MirrorPorts,
  type PrimaryFiles,
  type SavedPrimary,
  savedPrimarySchema,
} from '../agent/mirror/ports.ts';
import { readJson } from '../base/core/read-json.ts';
import { writeDurably } from '../base/durable.ts';
import type { StrandedClients } from '../router/kernel/stranded-clients.ts';
import type { BaseContext } from './context.ts';
import type { AgentConfig } from './core/agent-config.ts';
import { listenAddressOf } from './failover.ts';
import { applyFence } from './fence.ts';
import { createDirectory, HaproxyTunnel } from './mirror-tunnel.ts';

interface Options extends Pick<BaseContext, 'config' | 'clock' | 'log'> {
  readonly signal: AbortSignal;
  readonly stranded: Pick<StrandedClients, 'trackFence'>;
}

export function mirrorPorts({ config, clock, log, signal, stranded }: Options): MirrorPorts {
  const engine = connectEngine({ address: findEngine(config.dockerHost || undefined), clock, log });
  const directories = mirrorDirectories(config);
  const primaryFiles = new PrimaryDirectories(directories);
  const socketOf = (key: string) => primaryFiles.socketName(key);
  const listenAddress = () => listenAddressOf(config);

  return {
    wasUsed: existsSync(directories.lasting),
    primaryFiles,
    databaseFiles,
    tunnel: new HaproxyTunnel({ ...directories, listenAddress, socketOf, clock, signal }),
    async gate(addresses) {
      await applyFence(addresses, 'skep-gate', log);
      stranded.trackFence(addresses, signal, 'gate');
    },
    async imageDefaults(image, until) {
      const { Cmd, Env } = (await findImage(engine, image, until))?.Config ?? {};
      return { args: Cmd ?? [], env: Env ?? [] };
    },
  };
}

/** Settings are on a tmpfs, so that they can change while the disk is full. Sockets are not, since containers write there. */
const mirrorDirectories = ({ dataDir, socket }: AgentConfig) => ({
  lasting: join(dataDir, 'mirror'),
  sockets: join(dataDir, 'mirror', 'sockets'),
  volatile: join(dirname(socket), 'mirror'),
});

export class PrimaryDirectories implements PrimaryFiles {
  readonly #settings: string;
  readonly #sockets: string;
  readonly #socketNames = new Map<string, Promise<string>>();

  constructor({ volatile, sockets }: ReturnType<typeof mirrorDirectories>) {
    this.#settings = join(volatile, 'primaries');
    this.#sockets = sockets;
  }

  load(key: string): SavedPrimary | undefined {
    const path = join(this.#settings, key, 'state.json');
    return existsSync(path) ? readJson(savedPrimarySchema, readFileSync(path, 'utf8')) : undefined;
  }

  async save(key: string, state: SavedPrimary, config: string): Promise<void> {
    const directory = join(this.#settings, key);
    await createDirectory(directory, 0o755);
    await writeDurably(join(directory, 'state.json'), JSON.stringify(state));
    await writeDurably(join(directory, 'postgresql.conf'), config, { mode: 0o644 });
  }

  async prepare(key: string): ReturnType<PrimaryFiles['prepare']> {
    const socket = join(this.#sockets, await this.socketName(key));
    for (const name of await readdir(socket)) await rm(join(socket, name), { recursive: true });
    await chmod(socket, 0o1777);
    return { config: join(this.#settings, key), socket };
  }

  async prune(isKept: (key: string) => boolean): Promise<void> {
    for (const parent of [this.#settings, this.#sockets].filter((path) => existsSync(path))) {
      for (const name of await readdir(parent)) {
        const [key = ''] = name.split('_');
        if (isKept(key)) continue;
        this.#socketNames.delete(key);
        await rm(join(parent, name), { recursive: true, force: true });
      }
    }
  }

  /** The name has a random suffix, so that one container cannot link its socket to another database's. */
  socketName(key: string): Promise<string> {
    const name = this.#socketNames.get(key) ?? this.#ensureSocketDirectory(key);
    this.#socketNames.set(key, name);
    name.catch(() => this.#socketNames.delete(key));
    return name;
  }

  async #ensureSocketDirectory(key: string): Promise<string> {
    await createDirectory(this.#sockets, 0o711);
    const existing = (await readdir(this.#sockets)).find((name) => name.startsWith(`${key}_`));
    const name = existing ?? `${key}_${randomBytes(16).toString('hex')}`;
    await mkdir(join(this.#sockets, name), { recursive: true });
    return name;
  }
}
