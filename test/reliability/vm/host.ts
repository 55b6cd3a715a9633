/** The host of test/rig/vm.sh. It has a kernel of its own, so its power cut loses the page cache. */
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type CliResult, run } from '../../kit/e2e-cluster.ts';
import { rigName } from '../hosts/rig.ts';

export const vmScript = fileURLToPath(new URL('../../rig/vm.sh', import.meta.url));
export const address = '10.79.0.11';

/** The emulator is ten times as slow as a small computer, and the first `up` builds the base image. */
const deadlineMs = 30 * 60_000;

const attempt = (words: readonly string[]): Promise<CliResult> =>
  run('bash', [vmScript, ...words], { env: { ...process.env, RIG: rigName }, deadlineMs });

/** Runs a vm.sh command. Throws with its output on failure. */
export async function vm(...words: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await attempt(words);
  if (code === 0) return stdout.trim();
  throw new Error(`${stdout.slice(-1_500)}${stderr.slice(-1_500)}(status ${code} of: ${words.at(-1)})`);
}

/** Runs shell commands in /root on the host. Throws if one fails. */
export const must = (commands: string): Promise<string> => vm('exec', 'sh', '-ec', commands);

/** Returns the commands' combined output, even if one fails. */
export async function outputOf(commands: string): Promise<string> {
  const { stdout, stderr } = await attempt(['exec', 'sh', '-ec', `exec 2>&1; ${commands}`]);
  return `${stdout}${stderr}`.trim();
}

/** Copies a file to /root, and returns its name there. */
export async function put(file: string): Promise<string> {
  await vm('put', file, basename(file));
  return basename(file);
}

/** A command that waits for a condition, by the host's own clock. */
export const until = (seconds: number, condition: string): string =>
  `end=$(($(date +%s) + ${seconds})); until ${condition}; do [ $(date +%s) -lt $end ] || exit 124; sleep 1; done`;
