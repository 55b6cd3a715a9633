/**
 * `skep backup step`: the internal command that `skep host add --restore` runs on hosts. It runs several times per
 * restore, so etcd and engine code is loaded only when needed.
 */
import { text } from 'node:stream/consumers';
import type { RecoveryView } from '../../../api/recovery/recovery-routes.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { readJson } from '../../../base/core/read-json.ts';
import type { AgentConfig } from '../../../daemon/core/agent-config.ts';
import { verbatim } from '../../core/escape.ts';
import { type Step, stepSchema } from '../../hosts/restore/core/steps.ts';
import { Command } from '../../parsing/command.ts';
import { withGlobals } from '../../parsing/flags.ts';
import { type Cli, runCli } from '../../session/cli.ts';
import type { CliProcess } from '../../terminal/io.ts';
import { answering } from './answering.ts';

const pollMs = 100;
/** The timeout for instances that neither start nor fail. Volume restores have their own deadlines. */
const stillMaxMs = 15 * 60_000;
const silenceMaxMs = 2 * 60_000;
const targetDeadlineMs = 10 * 60_000;

type StepOf<S extends Step['step']> = Extract<Step, { step: S }>;

export function stepCommand(host: CliProcess): Command {
  const command = new Command('step')
    .summary('run one step of a cluster restore on this host')
    .description("Runs one step of 'skep host add --restore' on this host. For internal use only.")
    .details('\nExample:\n  $ skep backup step < step.json')
    .action(() => runCli(host, command, runStep));
  return withGlobals(command);
}

async function configOfHost({ io }: Cli): Promise<AgentConfig> {
  const { loadHostConfig } = await import('../../../daemon/agent-config-file.ts');
  const root = io.env['SKEP_INSTALL_ROOT'];
  return loadHostConfig(
    root ? { config: `${root}/etc/skep/agent.yaml` } : {},
    "to restore a cluster, run 'skep host add --restore'",
  );
}

async function runStep(cli: Cli): Promise<undefined> {
  const { client, signal } = cli;
  const step = readJson(stepSchema, await text(process.stdin));
  switch (step?.step) {
    case undefined:
      throw new SkepError('InvalidRequest', 'the input is not a valid restore step for this Skep version', {
        hint: 'use the same Skep version that is installed on this host',
      });
    case 'show':
      return await show(cli, step);
    case 'probe':
      for (const address of await answering(step.clusterId, step.servers)) cli.print(address);
      return;
    case 'store':
      return await replaceStore(cli, step);
    case 'claim': {
      const body = { target: step.target, passphrase: step.passphrase, ...step.login, takeOver: true };
      await client.call('setClusterBackup', { body }, { signal, deadlineMs: targetDeadlineMs });
      return;
    }
    case 'image':
      return await (await import('./load-image.ts')).loadImage(cli, await configOfHost(cli), step);
    case 'directory':
      return await (await import('./restore-directory.ts')).restoreDirectory(
        cli,
        await configOfHost(cli),
        step,
      );
    case 'continue':
      return void (await client.call(
        'continueRecovery',
        { body: step.body },
        { signal, deadlineMs: silenceMaxMs },
      ));
  }
}

async function show(
  { client, io: { clock }, print, signal }: Cli,
  { until }: StepOf<'show'>,
): Promise<undefined> {
  let [told, heardAt, movedAt] = ['', clock.monotonic(), clock.monotonic()];
  for (;;) {
    // Tolerate errors while the agent is starting or the leader is changing.
    const view = await client.call('showRecovery', {}, { signal }).catch((error: unknown) => {
      if (until === 'now' || signal.aborted || clock.monotonic() - heardAt > silenceMaxMs) throw error;
    });
    if (view !== undefined) {
      heardAt = clock.monotonic();
      const line = JSON.stringify(view);
      if (line !== told) print(verbatim(line));
      if (line !== told || isRestoring(view)) movedAt = heardAt;
      told = line;
      const isStarting = view.lrps.some((lrp) => lrp.isStarting);
      const isReached = { now: true, cell: view.cells.length > 0, end: !isRestoring(view) && !isStarting };
      if (isReached[until] || heardAt - movedAt > (until === 'end' ? stillMaxMs : silenceMaxMs)) return;
    }
    // Poll less often with many services, since each response costs the server more.
    await clock.sleep(pollMs + (view?.lrps.length ?? 0), signal);
  }
}

const isRestoring = ({ volumes }: RecoveryView): boolean =>
  volumes.some(({ state }) => state === 'restoring');

/** No prompt is needed: the confirmed plan already listed the secrets that cannot be decrypted. */
async function replaceStore(cli: Cli, { file, keys, move }: StepOf<'store'>): Promise<undefined> {
  const { restore } = await import('../../../daemon/restore.ts');
  await restore({
    config: await configOfHost(cli),
    file,
    keys,
    move,
    force: true,
    skipCorrupt: false,
    withoutSecrets: true,
    passphrase: async () => undefined,
    confirm: async () => undefined,
    signal: cli.signal,
    say: () => undefined,
  });
}
