/** `skep backup step`: the part of `skep host add --restore` that runs on a host. People do not type it. */
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { Command } from 'commander';
import { connectEngine, findEngine } from '../../../agent/docker/engine.ts';
import { restoreImage } from '../../../agent/docker/image-restoring.ts';
import { resticFileRepositories } from '../../../agent/host/restic-files.ts';
import { resticOptions } from '../../../agent/host/restic-program.ts';
import type { RecoveryView } from '../../../api/recovery/recovery-routes.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { readJson } from '../../../base/image-wire.ts';
import { silentLog } from '../../../base/log.ts';
import { systemRng } from '../../../base/node/system-rng.ts';
import { loadHostConfig } from '../../../daemon/agent-config-file.ts';
import type { AgentConfig } from '../../../daemon/core/agent-config.ts';
import { restore } from '../../../daemon/restore.ts';
import { imageFile } from '../../../model/backup-manifest.ts';
import { type Cli, runCli } from '../../cli.ts';
import { withGlobals } from '../../flags.ts';
import { refuseLiving, type Step, stepSchema } from '../../hosts/restore/core/steps.ts';
import type { Host } from '../../io.ts';
import { answering } from './answering.ts';

const pollMs = 250;
/** For instances that neither start nor fail. The restores of volumes have deadlines of their own. */
const stillMaxMs = 15 * 60_000;
const silenceMaxMs = 2 * 60_000;
const targetDeadlineMs = 10 * 60_000;

type StepOf<S extends Step['step']> = Extract<Step, { step: S }>;

export function stepCommand(host: Host): Command {
  const command = new Command('step')
    .summary('do a step of host add --restore on this host')
    .description("Does a step of 'skep host add --restore' on this host. Only that command needs it.")
    .addHelpText('after', '\nExample:\n  $ skep backup step < step.json')
    .action(() => runCli(host, command, runStep));
  return withGlobals(command);
}

function configOfHost({ io }: Cli): AgentConfig {
  const root = io.env['SKEP_INSTALL_ROOT'];
  return loadHostConfig(
    root ? { config: `${root}/etc/skep/agent.yaml` } : {},
    'type skep host add --restore',
  );
}

async function runStep(cli: Cli): Promise<undefined> {
  const { client, signal } = cli;
  const step = readJson(stepSchema, await text(process.stdin));
  switch (step?.step) {
    case undefined:
      throw new SkepError('InvalidRequest', 'the input is no step of this release', {
        hint: 'use the release of Skep that has installed this host',
      });
    case 'show':
      return await show(cli, step);
    case 'probe':
      refuseLiving(await answering(step.clusterId, step.servers));
      return;
    case 'store':
      return await replaceStore(cli, step);
    case 'claim': {
      const body = { target: step.target, passphrase: step.passphrase, ...step.login, takeOver: true };
      await client.call('setClusterBackup', { body }, { signal, deadlineMs: targetDeadlineMs });
      return;
    }
    case 'image':
      return await loadImage(cli, step);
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
  { follows }: StepOf<'show'>,
): Promise<undefined> {
  let [told, heardAt, movedAt] = ['', clock.monotonic(), clock.monotonic()];
  for (;;) {
    // A leader may change meanwhile.
    const view = await client.call('showRecovery', {}, { signal }).catch((error: unknown) => {
      if (!follows || signal.aborted || clock.monotonic() - heardAt > silenceMaxMs) throw error;
    });
    if (view !== undefined) {
      heardAt = clock.monotonic();
      const line = JSON.stringify(view);
      if (line !== told) print(line);
      if (line !== told || isRestoring(view)) movedAt = heardAt;
      told = line;
      const isMoving = isRestoring(view) || view.lrps.some(({ isStarting }) => isStarting);
      if (!follows || !isMoving || heardAt - movedAt > stillMaxMs) return;
    }
    await clock.sleep(pollMs, signal);
  }
}

const isRestoring = ({ volumes }: RecoveryView): boolean =>
  volumes.some(({ state }) => state === 'restoring');

/** The user has agreed to the plan, which names the secrets that stay closed. */
async function replaceStore(cli: Cli, { file, keys, move }: StepOf<'store'>): Promise<undefined> {
  await restore({
    config: configOfHost(cli),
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

async function loadImage(cli: Cli, step: StepOf<'image'>): Promise<undefined> {
  const { signal } = cli;
  const { clock } = cli.io;
  const config = configOfHost(cli);
  const engine = connectEngine({
    address: findEngine(config.dockerHost || undefined),
    clock,
    log: silentLog,
  });
  const repositories = resticFileRepositories(
    resticOptions({ config, clock, rng: systemRng }, 'restic-recovery'),
  );
  await repositories.open(step.from, signal, async (repository) => {
    const done = new AbortController();
    const tar = (): PassThrough => {
      const stream = new PassThrough().on('error', () => undefined);
      repository
        .read(step.snapshot, imageFile, async (chunk) => {
          if (!stream.write(chunk)) await once(stream, 'drain', { signal: done.signal });
        })
        .then(
          () => stream.end(),
          (error: Error) => stream.destroy(error),
        );
      return stream;
    };
    await restoreImage(engine, step, tar, signal).finally(() => done.abort());
  });
}
