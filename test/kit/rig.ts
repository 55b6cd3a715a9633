/** The hosts that test/rig/rig.sh makes, from TypeScript. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type CliResult, run } from './e2e-cluster.ts';

const script = fileURLToPath(new URL('../rig/rig.sh', import.meta.url));

/** The first `up` may have to download an engine. */
const upDeadlineMs = 600_000;

export interface RigOptions {
  /** At most six letters. */
  readonly name: string;
  /** The first three numbers of its addresses. Several rigs may have the same: they do not see each other. */
  readonly network?: string;
  /** More variables for rig.sh, such as RIG_SHARE. */
  readonly env?: NodeJS.ProcessEnv;
}

export interface Rig {
  readonly name: string;
  readonly folder: string;
  /** Runs a command of rig.sh. Never throws for an exit status. */
  attempt(words: readonly string[], deadlineMs?: number): Promise<CliResult>;
  /** The same; throws what it says when it fails. */
  run(words: readonly string[], deadlineMs?: number): Promise<string>;
  /** A shell command in a host, in /root. Never throws for an exit status. */
  shell(host: string, command: string, deadlineMs?: number): Promise<CliResult>;
  /** The same; throws when it fails. */
  must(host: string, command: string): Promise<string>;
  addressOf(host: string): string;
  /** The root folder of a host as this machine sees it; undefined while the host is off. */
  rootOf(host: string): string | undefined;
  /** For `nsenter --net=`. */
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
        // No pid file: it is off.
        return undefined;
      }
    },
    networkOf: (host) => `/run/netns/${name}-${host}`,
  };
}

/** Why this machine cannot have hosts; undefined when it can. */
export async function whyNoHosts(): Promise<string | undefined> {
  const { code, stderr } = await run('bash', [script, 'check'], { deadlineMs: 30_000 });
  return code === 0 ? undefined : stderr.trim();
}
