/** Runs the steps of a restore on the hosts. Each may be repeated. */
import { createReadStream } from 'node:fs';
import { Writable } from 'node:stream';
import { type RecoveryView, recoveryViewSchema } from '../../../api/recovery/recovery-routes.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { readJson } from '../../../base/image-wire.ts';
import type { Move } from '../../../model/recovery.ts';
import type { Cli } from '../../cli.ts';
import { awaitInstaller, patiently } from '../install.ts';
import type { Remote, ScriptOptions } from '../ssh.ts';
import { receiveStoreScript, startStoreScript, stepScript } from './core/scripts.ts';
import type { Step } from './core/steps.ts';
import type { OpenedBackup } from './ports.ts';

/** restic and the engine have deadlines of their own for silence. */
const dataDeadlineMs = 48 * 60 * 60_000;
const agentDeadlineMs = 120_000;
const pollMs = 200;

/** @throws SkepError with what the step has said */
export async function runStep(
  cli: Cli,
  remote: Remote,
  step: Step,
  options?: ScriptOptions,
): Promise<string> {
  const { code, stdout, stderr } = await patiently(cli, cli.note, () =>
    remote.run(stepScript, { input: JSON.stringify(step), deadlineMs: dataDeadlineMs, ...options }),
  );
  if (code === 0) return stdout;
  const [message = '', hint] = stderr
    .trim()
    .replace(/^skep: /, '')
    .split('\n  hint: ');
  throw new SkepError('Internal', message || `a step exited with status ${code}`, { hint });
}

/** Undefined: no server of this release answers there. */
export async function viewOn(cli: Cli, remote: Remote): Promise<RecoveryView | undefined> {
  const input = JSON.stringify({ step: 'show', follows: false } satisfies Step);
  const { stdout } = await patiently(cli, cli.note, () => remote.run(stepScript, { input }));
  return readJson(recoveryViewSchema, stdout);
}

/** Resolves when the host leads the restored cluster, and is its cell. */
export async function replaceStore(
  cli: Cli,
  remote: Remote,
  backup: OpenedBackup,
  move: Move,
): Promise<void> {
  const { clusterId, servers } = backup.saved;
  // This host may reach a network that the user's machine does not.
  if (move.drillOf === undefined)
    await runStep(cli, remote, { step: 'probe', clusterId, servers: [...servers] });
  const sent = await patiently(cli, cli.note, () =>
    remote.must(receiveStoreScript, { input: createReadStream(backup.file), deadlineMs: dataDeadlineMs }),
  );
  const input = JSON.stringify({
    step: 'store',
    file: sent.trim(),
    keys: [...backup.keys],
    move,
  } satisfies Step);
  const start = startStoreScript(`${cli.io.newRequestId()}-store`);
  await patiently(cli, cli.note, () => remote.must(start, { input }));
  const { code, stderr } = await awaitInstaller(cli, remote, () => undefined);
  if (code !== 0)
    throw new SkepError('Internal', `the store was not restored: ${stderr.replace(/^==> .*/, '').trim()}`);
  await awaitAgent(cli, remote);
}

export async function awaitAgent(cli: Cli, remote: Remote): Promise<void> {
  const { clock } = cli.io;
  const until = clock.monotonic() + agentDeadlineMs;
  while (((await viewOn(cli, remote))?.cells.length ?? 0) === 0) {
    if (clock.monotonic() > until)
      throw new SkepError('Timeout', 'the store is restored, but the agent does not answer', {
        hint: 'see why on the host: journalctl -u skep',
      });
    await clock.sleep(pollMs, cli.signal);
  }
}

/** Returns when no volume and no instance is on its way any more. */
export async function followRecovery(
  cli: Cli,
  server: Remote,
  onView: (view: RecoveryView) => void,
): Promise<RecoveryView> {
  let last: RecoveryView | undefined;
  await patiently(cli, cli.note, async () => {
    let rest = '';
    const output = new Writable({
      write(chunk: Buffer, _encoding, done) {
        const lines = (rest + chunk.toString()).split('\n');
        rest = lines.pop() ?? '';
        last = readJson(recoveryViewSchema, lines.at(-1) ?? '') ?? last;
        if (last !== undefined) onView(last);
        done();
      },
    });
    const input = JSON.stringify({ step: 'show', follows: true } satisfies Step);
    await server.must(stepScript, { input, output, deadlineMs: dataDeadlineMs });
  });
  if (last !== undefined) return last;
  throw new SkepError('Internal', 'the server did not say how far the restore is');
}
