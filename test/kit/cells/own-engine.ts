/**
 * A dedicated Docker daemon for destructive tests. It runs in its own network namespace, so its bridge is not shared
 * and its containers are isolated.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ensureTestImage, run, testImage } from '../e2e-cluster.ts';
import { eventually } from '../wait.ts';

export interface OwnEngine {
  /** The engine's address, for the `dockerHost` setting. */
  readonly host: string;
  /** A command prefix for running in the daemon's network namespace, where it can only reach loopback. */
  readonly inside: readonly string[];
  /** Returns the IDs of the running containers. */
  running(): Promise<string[]>;
  /** Removes the containers and stops the daemon. */
  close(): Promise<void>;
}

/** @param folder the daemon's data root, for images and containers */
export async function ownEngine(folder: string): Promise<OwnEngine> {
  await ensureTestImage();
  const state = mkdtempSync(join(tmpdir(), 'skep-engine-'));
  const host = `unix://${state}/docker.sock`;
  const options = {
    host,
    'data-root': folder,
    'exec-root': join(state, 'exec'),
    pidfile: join(state, 'pid'),
    iptables: 'false',
    ip6tables: 'false',
    'containerd-namespace': 'skep-own',
    'containerd-plugins-namespace': 'skep-own-plugins',
  };
  const flags = Object.entries(options).map(([name, value]) => `--${name}=${value}`);
  const daemon = spawn('unshare', ['--net', 'dockerd', ...flags], { stdio: 'ignore' });
  const ended = once(daemon, 'exit');
  const docker = async (command: string): Promise<string> => {
    const said = await run('sh', ['-c', command], {
      env: { ...process.env, OWN: host },
      deadlineMs: 60_000,
    });
    if (said.code !== 0) throw new Error(`${command}: ${said.stderr}`);
    return said.stdout;
  };
  const running = async () => (await docker('docker -H $OWN ps -q --no-trunc')).split('\n').filter(Boolean);
  const close = async (): Promise<void> => {
    await docker('docker -H $OWN ps -aq | xargs -r docker -H $OWN rm -f').catch(() => undefined);
    daemon.kill();
    await ended;
    rmSync(state, { recursive: true, force: true });
  };
  try {
    await eventually('the engine answers', () => docker('docker -H $OWN version'));
    await docker(`docker save ${testImage} | docker -H $OWN load`);
    const inside = ['nsenter', `--net=/proc/${daemon.pid}/ns/net`];
    await run('nsenter', [...inside.slice(1), 'ip', 'link', 'set', 'lo', 'up'], { deadlineMs: 10_000 });
    return { host, inside, running, close };
  } catch (error) {
    await close();
    throw error;
  }
}
