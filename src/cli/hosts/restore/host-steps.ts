/** Runs restore steps on the hosts. Each step is safe to repeat. */
import { createReadStream } from 'node:fs';
import { Writable } from 'node:stream';
import { type RecoveryView, recoveryViewSchema } from '../../../api/recovery/recovery-routes.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { readJson } from '../../../base/core/read-json.ts';
import type { Move } from '../../../model/recovery.ts';
import type { Cli } from '../../session/cli.ts';
import type { Remote } from '../../ssh/ssh.ts';
import { awaitInstaller, patiently } from '../install.ts';
import { receiveStoreScript, startStoreScript, stepScript } from './core/scripts.ts';
import { refuseLiving, type Step } from './core/steps.ts';
import type { OldCluster, OpenedBackup } from './ports.ts';

/** restic and the engine have their own idle timeouts. */
const dataDeadlineMs = 48 * 60 * 60_000;
/** Longer than the step's own timeout. */
const showDeadlineMs = 5 * 60_000;

/** @throws SkepError with the step's error output */
export async function runStep(cli: Cli, remote: Remote, step: Step): Promise<string> {
  const { code, stdout, stderr } = await patiently(cli, cli.note, () =>
    remote.run(stepScript, { input: JSON.stringify(step), deadlineMs: dataDeadlineMs }),
  );
  if (code === 0) return stdout;
  throw failureOf(code, stderr);
}

function failureOf(code: number, stderr: string, start = ''): SkepError {
  const [message = '', hint] = stderr
    .trim()
    .replace(/^skep: /, '')
    .split('\n  hint: ');
  return new SkepError('Internal', start + (message || `a step exited with status ${code}`), { hint });
}

/** Returns undefined if no server of this release responds on the host. */
export async function viewOn(
  cli: Cli,
  remote: Remote,
  until: 'now' | 'cell' = 'now',
): Promise<RecoveryView | undefined> {
  const input = JSON.stringify({ step: 'show', until } satisfies Step);
  const { stdout } = await patiently(cli, cli.note, () =>
    remote.run(stepScript, { input, deadlineMs: showDeadlineMs }),
  );
  return readJson(recoveryViewSchema, stdout.trim().split('\n').at(-1) ?? '');
}

/** Throws if an old server responds to this host, which may reach networks that the user's machine cannot. */
export async function probeFrom(cli: Cli, remote: Remote, { clusterId, servers }: OldCluster): Promise<void> {
  const said = await runStep(cli, remote, { step: 'probe', clusterId, servers: [...servers] });
  refuseLiving(said.split('\n').filter(Boolean));
}

/** Resolves once the host leads the restored cluster and has registered as a cell. */
export async function replaceStore(
  cli: Cli,
  remote: Remote,
  backup: OpenedBackup,
  move: Move,
): Promise<void> {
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
    throw failureOf(code, stderr.replace(/^==> .*/, ''), 'could not restore the cluster state: ');
  await awaitAgent(cli, remote);
}

export async function awaitAgent(cli: Cli, remote: Remote): Promise<RecoveryView> {
  const view = await viewOn(cli, remote, 'cell');
  if (view !== undefined && view.cells.length > 0) return view;
  throw new SkepError('Timeout', 'the cluster state was restored, but the agent is not responding', {
    hint: 'for details, log in to that host and run: journalctl -u skep',
  });
}

/** Waits until no volumes are restoring and no instances are starting. */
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
    const input = JSON.stringify({ step: 'show', until: 'end' } satisfies Step);
    await server.must(stepScript, { input, output, deadlineMs: dataDeadlineMs });
  });
  if (last !== undefined) return last;
  throw new SkepError('Internal', 'the server did not report the restore progress');
}
