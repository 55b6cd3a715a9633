/**
 * A TLS server and a CLI with its own contexts, for testing the access commands. Each test creates its own, so that no
 * user, context or CA change leaks into the next test.
 */
import { onTestFinished } from 'vitest';
import type { ContextFiles } from '../../src/cli/terminal/io.ts';
import { runCli } from './cli/cli-run.ts';
import { startTlsServer, type TlsServer } from './tls-server.ts';

export interface AccessCluster {
  readonly server: TlsServer;
  /** The contents of the context files, by name. */
  readonly contexts: Map<string, string>;
  /** Files that commands wrote elsewhere, by path. */
  readonly written: ReadonlyMap<string, string>;
  /** Returns the most recently selected context. */
  current(): string | undefined;
  /** Runs `skep` over the server's socket if `isLocal` is set, otherwise with a context. */
  skep(args: readonly string[], isLocal?: boolean, env?: Readonly<Record<string, string>>): Promise<CliEnd>;
  /** Writes a record and waits until it reaches the server's replica. */
  put(key: string, value: object): Promise<void>;
}

export interface CliEnd {
  /** The exit status. */
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** Shuts down when the calling test finishes. */
export async function accessCluster(): Promise<AccessCluster> {
  const server = await startTlsServer();
  onTestFinished(() => server.close());
  const { signal } = new AbortController();
  const kept = new Map<string, string>();
  const written = new Map<string, string>();
  const contexts = contextsIn(kept);
  const cluster: AccessCluster = {
    server,
    contexts: kept,
    written,
    current: () => contexts.current,
    async skep(args, isLocal = false, env = {}) {
      const socket = isLocal ? { server: server.socketPath } : {};
      const cli = runCli(args, { contexts, written, env, ...socket });
      const code = await cli.code;
      return { code, out: cli.out.text, err: cli.err.text };
    },
    async put(key, value) {
      const puts = [{ key, value: JSON.stringify(value) }];
      const [outcome] = await server.bbs.commit([{ compare: [], puts }], { signal });
      if (!outcome?.committed) throw new Error(`the store did not take ${key}`);
      await server.replica.waitFor(outcome.revision, 5_000, signal);
    },
  };
  const { address: apiAddress } = server.listening;
  const startedAt = server.clock.now();
  const record = { v: 1, server: 'host-a', apiAddress, memberId: 'm', version: '1', startedAt };
  await cluster.put('/skep/v1/server/host-a', record);
  return cluster;
}

/** In-memory context files. */
export function contextsIn(kept: Map<string, string>, chosen?: string): ContextFiles {
  let current = chosen;
  return {
    list: () => [...kept.keys()].sort(),
    read: (name) => kept.get(name),
    write: (name, text) => void kept.set(name, text),
    remove: (name) => void kept.delete(name),
    get current() {
      return current;
    },
    use(name) {
      current = name;
    },
  };
}
