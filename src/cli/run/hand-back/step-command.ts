/** `skep hand-back-step`: the internal command that `skep app hand-back` runs as root on the original host. */

import { engineStatus } from '../../../agent/docker/docker-errors.ts';
import { connectEngine, findEngine } from '../../../agent/docker/engine.ts';
import { foreignEngine } from '../../../agent/docker/foreign-engine.ts';
import { resolveBoundVolumes } from '../../../api/applications/bound-volumes.ts';
import { messageOf, SkepError } from '../../../base/core/errors.ts';
import { readJson } from '../../../base/core/read-json.ts';
import { silentLog } from '../../../base/log.ts';
import { type StepReply, stepRequestSchema } from '../../../compose/hand-back/steps.ts';
import { loadStartedConfig } from '../../../daemon/agent-config-file.ts';
import { readStoppedVolume } from '../../applications/hand-back/original-host.ts';
import { verbatim } from '../../core/escape.ts';
import { exitCodes } from '../../core/exit-codes.ts';
import { unlessNotFound } from '../../names/find-application.ts';
import { Command } from '../../parsing/command.ts';
import { withGlobals } from '../../parsing/flags.ts';
import { type Cli, runCli } from '../../session/cli.ts';
import type { CliProcess } from '../../terminal/io.ts';
import type { HostEngine, InspectedContainer } from './containers.ts';
import { runStep } from './steps.ts';

const requestMaxBytes = 4 * 2 ** 20;
/** A volume may have millions of files. */
const removalMs = 3_600_000;

export function handBackStepCommand(host: CliProcess): Command {
  const command = new Command('hand-back-step')
    .summary('run one step of a hand-back on this host')
    .description("Runs one step of 'skep app hand-back' on this host. For internal use only.")
    .details('\nExample:\n  $ skep hand-back-step < step.json')
    .action(() => runCli(host, command, serveStep));
  return withGlobals(command);
}

async function serveStep(cli: Cli): Promise<number> {
  const reply = (message: StepReply): void => cli.print(verbatim(JSON.stringify(message)));
  const note = (text: string): void => reply({ note: text });
  try {
    const { line, rest } = await readFirstLine(process.stdin);
    const request = readJson(stepRequestSchema, line);
    if (request === undefined)
      throw new SkepError('InvalidRequest', 'the input is not a valid hand-back step for this Skep version', {
        hint: 'use the same Skep version that is installed on this host',
      });

    const { step, migration } = request;
    const readVolume = (name: string) =>
      step.action === 'stage' && step.isRelayed
        ? rest
        : readStoppedVolume({ ...cli, note }, { domain: migration.name, name });
    const host = { engine: hostEngine(cli), clock: cli.io.clock, signal: cli.signal, note, readVolume };
    reply({ result: await runStep(host, request) });
    return exitCodes.done;
  } catch (error) {
    reply({
      error: { message: messageOf(error), hint: error instanceof SkepError ? error.hint : undefined },
    });
    return exitCodes.failed;
  } finally {
    process.stdin.destroy();
  }
}

async function readFirstLine(input: AsyncIterable<Buffer>) {
  const chunks = input[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);
  while (!head.includes('\n') && head.length < requestMaxBytes) {
    const next = await chunks.next();
    head = Buffer.concat([head, next.done ? Buffer.from('\n') : next.value]);
  }

  const end = head.indexOf('\n');
  async function* rest(): AsyncGenerator<Uint8Array> {
    yield head.subarray(end + 1);
    yield* { [Symbol.asyncIterator]: () => chunks };
  }
  return { line: head.subarray(0, end).toString(), rest: rest() };
}

/** Connects to the engine that this host's agent uses. */
function hostEngine({ io: { env, clock }, signal }: Cli): HostEngine {
  const root = env['SKEP_INSTALL_ROOT'];
  const dockerHost =
    loadStartedConfig(root ? `${root}/etc/skep/agent.yaml` : undefined).dockerHost || undefined;
  const engine = connectEngine({ address: findEngine(dockerHost), clock, log: silentLog });
  const foreign = foreignEngine({ dockerHost, clock, log: silentLog });

  return {
    async inspect(name) {
      const call = { what: `inspect container ${name}`, signal };
      const found = await unlessNotFound(
        engine.getJson<InspectedContainer>(call, `/containers/${name}/json`),
      );
      return (await resolveBoundVolumes(found ? [found] : [], () => engine.getJson(call, '/volumes')))[0];
    },
    running: () => foreign.containers(undefined, signal),
    volumes: () => foreign.volumes(signal),
    all: () => foreign.allContainers(signal),
    remove: (id) =>
      engine.call({ what: `remove container ${id.slice(0, 12)}`, signal }, (docker, abortSignal) =>
        docker.getContainer(id).remove({ abortSignal }),
      ),
    removeVolume: (name) =>
      engine.call({ what: `remove volume ${name}`, signal, deadlineMs: removalMs }, (docker, abortSignal) =>
        docker.getVolume(name).remove({ abortSignal }),
      ),
    setRestartPolicy: (id, Name, MaximumRetryCount) =>
      engine.call({ what: `update container ${id.slice(0, 12)}`, signal }, async (docker, abortSignal) => {
        await docker.getContainer(id).update({ RestartPolicy: { Name, MaximumRetryCount }, abortSignal });
      }),
    start: (id) =>
      engine.call({ what: `start container ${id.slice(0, 12)}`, signal }, async (docker, abortSignal) => {
        await docker
          .getContainer(id)
          .start({ abortSignal })
          .catch((error: unknown) => {
            if (engineStatus(error) !== 304) throw error;
          });
      }),
  };
}
