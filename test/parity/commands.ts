/** The cases in `commands/topics`. Each runs the same commands under Compose and Skep, on one shared host. */

import { execFileSync } from 'node:child_process';
import { copyFileSync, cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type NetworkHosts, networkHosts } from '../kit/networking/network-hosts.ts';
import { type Facts, formatFacts, parseFacts } from './cases.ts';
import type { UnderSkep } from './under-skep.ts';

const directory = fileURLToPath(new URL('commands', import.meta.url));
const recordFile = join(directory, 'under-compose.txt');
/** The timeout for a case that hangs. */
const deadlineMs = 420_000;

const topics = new Map(
  readdirSync(join(directory, 'topics')).flatMap((file) =>
    [...readFileSync(join(directory, 'topics', file), 'utf8').matchAll(/^\w+(?=\(\) \{$)/gm)].map(
      ([name]) => [name, basename(file, '.sh')] as const,
    ),
  ),
);

export const commandCases = [...topics.keys()];

const readRecords = () =>
  Object.entries(parseFacts(existsSync(recordFile) ? readFileSync(recordFile, 'utf8') : ''));

export const commandRecordOf = (name: string): Facts =>
  Object.fromEntries(readRecords().filter(([fact]) => fact.startsWith(`${name},`)));

export function writeCommandRecord(name: string, facts: Facts): void {
  const others = readRecords().filter(([fact]) => !fact.startsWith(`${name},`));
  writeFileSync(recordFile, formatFacts({ ...Object.fromEntries(others), ...facts }));
}

export interface CommandHost extends Pick<NetworkHosts, 'remove'> {
  run(tool: 'compose' | 'skep', name: string): Promise<UnderSkep>;
}

/** @param compose the Compose command of this machine, if cases are to run under it */
export async function startCommandHost(
  bundle: string,
  compose: readonly string[] = [],
): Promise<CommandHost> {
  const cluster = await networkHosts({ servers: 1, count: 1, bundle });
  const root = cluster.rig.rootOf('h1') ?? '';
  cpSync(directory, join(root, 'root/commands'), { recursive: true });
  if (compose[0] === 'docker-compose') {
    const path = execFileSync('sh', ['-c', 'command -v docker-compose'], { encoding: 'utf8' }).trim();
    copyFileSync(path, join(root, 'usr/local/bin/docker-compose'));
  }

  const programs = {
    compose: compose.join(' '),
    skep: `${process.execPath} -- /opt/skep/${basename(bundle)}`,
  };
  return {
    remove: () => cluster.remove(),
    async run(tool, name) {
      const line = `NODE_COMPILE_CACHE=/root/cache PROGRAM='${programs[tool]}' sh /root/commands/run-case.sh ${tool} ${topics.get(name)} ${name}`;
      const { stdout, stderr } = await cluster.rig
        .shell('h1', line, deadlineMs)
        .catch((error: unknown) => ({ stdout: '', stderr: String(error) }));
      return { facts: parseFacts(stdout.replace(/^(?=.)/gm, `${name}, `)), said: stderr };
    },
  };
}
