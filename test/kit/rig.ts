/** A TypeScript wrapper for the hosts that test/rig/rig.sh creates. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type CliResult, run } from './e2e-cluster.ts';

const script = fileURLToPath(new URL('../rig/rig.sh', import.meta.url));

/** The first `up` may have to download an engine. */
const upDeadlineMs = 600_000;

export interface RigOptions {
  /** The rig's name, at most six letters. */
  readonly name: string;
  /** The first three octets of the addresses. Rigs are isolated, so they can share a range. */
  readonly network?: string;
  /** More variables for rig.sh, such as RIG_SHARE. */
  readonly env?: NodeJS.ProcessEnv;
}

export interface Rig {
  readonly name: string;
  readonly folder: string;
  /** Runs a command of rig.sh. Never throws for an exit status. */
  attempt(words: readonly string[], deadlineMs?: number): Promise<CliResult>;
  /** Like `attempt`, but returns stdout and throws on failure. */
  run(words: readonly string[], deadlineMs?: number): Promise<string>;
  /** Runs a shell command in /root on a host. Does not throw on a non-zero exit status. */
  shell(host: string, command: string, deadlineMs?: number): Promise<CliResult>;
  /** Like `shell`, but returns stdout and throws on failure. */
  must(host: string, command: string): Promise<string>;
  addressOf(host: string): string;
  /** Returns a host's root directory as seen from this machine, or undefined while the host is off. */
  rootOf(host: string): string | undefined;
  /** The path of the host's network namespace, for `nsenter --net=`. */
  networkOf(host: string): string;
}

export function rigOf({
  name,
  network = process.env['RIG_NET'] ?? '10.77.0',
  env: more = {},
}: RigOptions): Rig {
  const folder = `/var/tmp/skep-rig/${name}`;
  const env = { ...process.env, RIG: name, RIG_NET: network, RIG_DIR: folder, ...more };
  const attempt: Rig['attempt'] = (words, deadlineMs = words[0] === 'up' ? upDeadlineMs : 120_000) =>
    run('bash', [script, ...words], { env, deadlineMs });
  const shell: Rig['shell'] = (host, command, deadlineMs = 180_000) =>
    attempt(['exec', host, 'sh', '-c', `cd /root; ${command}`], deadlineMs);
  return {
    name,
    folder,
    attempt,
    shell,
    async run(words, deadlineMs) {
      const { code, stdout, stderr } = await attempt(words, deadlineMs);
      if (code === 0) return stdout;
      throw new Error(`rig.sh ${words.join(' ')} ended with ${code}: ${stderr.slice(-1_000)}`);
    },
    async must(host, command) {
      const { code, stdout, stderr } = await shell(host, command);
      if (code === 0) return stdout;
      throw new Error(`${host}# ${command}: status ${code}\n${stdout.slice(-1_500)}${stderr.slice(-1_500)}`);
    },
    addressOf: (host) => `${network}.${host === 'client' ? 3 : 10 + Number(host.slice(1))}`,
    rootOf(host) {
      try {
        const [pid = ''] = readFileSync(join(folder, 'hosts', host, 'init.pid'), 'utf8').split(' ');
        return pid === '' ? undefined : `/proc/${pid}/root`;
      } catch {
        // No PID file, so the host is off.
        return undefined;
      }
    },
    networkOf: (host) => `/run/netns/${name}-${host}`,
  };
}

/** Returns the reason this machine cannot run a rig, or undefined if it can. */
export async function whyNoHosts(): Promise<string | undefined> {
  const { code, stderr } = await run('bash', [script, 'check'], { deadlineMs: 30_000 });
  return code === 0 ? undefined : stderr.trim();
}
