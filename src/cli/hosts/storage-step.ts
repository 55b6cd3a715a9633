/** Runs `skep storage-step` as root on a host. */
import { Writable } from 'node:stream';
import { SkepError } from '../../base/core/errors.ts';
import { shellWord } from '../../base/core/text.ts';
import type { Cli } from '../session/cli.ts';
import { SshError } from '../ssh/core/ssh-words.ts';
import type { Reached } from './reach.ts';
import { flagsOf, type StorageRequest } from './storage-flags.ts';

const deadlineMs = 48 * 60 * 60_000;
const [busyStatus, outdatedStatus] = [75, 76];

/** Takes the lock of install.sh, so that no upgrade restarts the agent in between. */
const scriptFor = (flags: readonly string[]): string => `
[ -e /opt/skep/current/packaging/pool.sh ] || exit ${outdatedStatus}
exec flock -n -E ${busyStatus} /var/lib skep storage-step ${flags.map(shellWord).join(' ')} </dev/null`;

async function runStep(
  { name, remote }: Reached,
  flags: readonly string[],
  output?: Writable,
): Promise<string> {
  const { code, stdout, stderr } = await remote.run(scriptFor(flags), {
    deadlineMs,
    ...(output && { output }),
  });
  if (code === 0) return stdout;

  if (code === busyStatus)
    throw new SkepError('ResourceConflict', `an installation or storage change is still running on ${name}`, {
      hint: 'wait for it to finish, then run the same command again',
    });
  if (code === outdatedStatus)
    throw new SkepError(
      'InvalidStateTransition',
      `the Skep installation on ${name} does not support storage pools`,
      {
        hint: "upgrade it with 'skep upgrade'",
      },
    );

  const [reason, hint = 'run the same command again to resume'] = stderr
    .trim()
    .replace(/^skep: /, '')
    .split(/\n\s*hint: /);
  throw new SkepError('InvalidStateTransition', `${name}: ${reason || 'the command was killed'}`, { hint });
}

export const planStorage = async (host: Reached, request: StorageRequest): Promise<string[]> =>
  (await runStep(host, [...flagsOf(request), '--plan'])).split('\n').filter((line) => line !== '');

export async function applyStorage(cli: Cli, host: Reached, request: StorageRequest): Promise<void> {
  let rest = '';
  const output = new Writable({
    write(chunk: Buffer, _encoding, done) {
      const lines = (rest + chunk.toString()).split('\n');
      rest = (lines.pop() ?? '').slice(0, 1_000);
      for (const line of lines) cli.note(`${host.name}: ${line}`);
      done();
    },
  });

  await runStep(host, flagsOf(request), output).catch((error: unknown) => {
    if (cli.signal.aborted || error instanceof SshError)
      cli.warn(`The change continues on ${host.name}. Run the same command again to check or resume it.`);
    throw error;
  });
}
