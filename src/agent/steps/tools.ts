/** Runs steps in real containers using the host's static busybox. Loaded on first use. */
import { hash } from 'node:crypto';
import { chmod, mkdir, readdir, readFile, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { type Clock, withDeadline } from '../../base/clock.ts';
import { ignoreMissing } from '../../base/core/errno.ts';
import { SkepError } from '../../base/core/errors.ts';
import { writeDurably } from '../../base/durable.ts';
import type { RunStep } from '../../model/step-tree.ts';
import type { ContainerSpec, Runtime } from '../runtime.ts';
import { containerHttp } from './container-http.ts';
import { runnerCommand, runnerScript, statePath, toolsPath } from './core/runner-script.ts';
import { StepError } from './core/step-error.ts';
import type { Commands, InContainer, RunOptions, StepTools } from './ports.ts';
import { Runner } from './runner.ts';
import { Transfers, transferLimits } from './transfers.ts';

export interface ToolsOptions {
  /** The agent's data directory for steps. */
  readonly directory: string;
  readonly busybox: string;
  readonly runtime: Pick<Runtime, 'exec'>;
  readonly commands: Commands;
  readonly clock: Clock;
  readonly limits?: Partial<typeof transferLimits>;
}

const orderDeadlineMs = 120_000;
const unanswered = () => new SkepError('Timeout', "Skep's helper process in the container is not responding");

export async function setUpStepTools(options: ToolsOptions): Promise<StepTools> {
  const { directory, commands, clock } = options;
  const [work, cache, progress] = [
    join(directory, 'work'),
    join(directory, 'cache'),
    join(directory, 'journal'),
  ];
  await rm(work, { recursive: true, force: true });
  for (const path of [work, cache, progress]) await mkdir(path, { recursive: true, mode: 0o700 });
  const mount = { source: await installTools(options), target: toolsPath };
  const runner = new Runner(options.runtime);
  const http = (containerId: string) => containerHttp(runner, clock, containerId);
  const transfers = new Transfers({
    runner,
    http,
    clock,
    work,
    cache,
    limits: { ...transferLimits, ...options.limits },
  });
  const order = (place: InContainer, ...words: string[]): Promise<void> =>
    withDeadline(clock, orderDeadlineMs, place.signal, unanswered, async (signal) => {
      await runner.call({ ...place, signal }, ...words);
    });
  return {
    progress: progressIn(progress),
    http,
    emptyImage: commands.emptyImage,
    async withRunner(spec, signal) {
      const image = await commands.ofImage(spec.image, signal);
      const ownArgs = spec.args.length > 0 || spec.entrypoint !== undefined ? spec.args : image.args;
      const stopSignal = (spec.options?.stopSignal ?? image.stopSignal ?? '')
        .toUpperCase()
        .replace(/^SIG/, '');
      const tmpfs = [...(spec.options?.tmpfs ?? []), { path: statePath, options: 'mode=1777,size=4m' }];
      return {
        ...spec,
        entrypoint: runnerCommand('init', /^[A-Z\d+-]+$/.test(stopSignal) ? stopSignal : 'TERM'),
        args: [...(spec.entrypoint ?? image.entrypoint), ...ownArgs],
        files: [...(spec.files ?? []), mount],
        options: { ...spec.options, tmpfs },
      };
    },
    asSleeper: (spec, seconds): ContainerSpec => ({
      ...spec,
      entrypoint: [`${toolsPath}/busybox`, 'sleep'],
      args: [`${seconds}`],
      files: [mount],
    }),
    async run(place, step, how) {
      const { path, args = [], user, env } = step;
      const words =
        path === undefined ? await commands.ofContainer(place.containerId, place.signal) : [path, ...args];
      const status = await runner.call(
        { ...place, user, env },
        'run',
        `${place.number}`,
        ...settingsOf(step, how),
        ...words,
      );
      if (/^\d{1,3}$/.test(status)) return Number(status);
      throw new StepError('its exit status is unknown, because the process monitoring it was killed');
    },
    signal: (place, name) => order(place, 'signal', `${place.number}`, name),
    download: (place, step) => transfers.download(place, step),
    upload: (place, step) => transfers.upload(place, step),
    say: (place, { stream, text }) => order(place, 'say', stream === 'stdout' ? 'out' : 'err', text),
    end: (place, how) => order(place, 'end', `${how}`),
  };
}

/** Formats a step's settings as arguments for the `run` verb. */
const settingsOf = (
  { dir = '', resourceLimits, suppressLogOutput }: RunStep,
  { isAside, reloads }: RunOptions,
) => [
  dir,
  `${resourceLimits?.nofile ?? ''}`,
  `${suppressLogOutput ? 'quiet' : isAside ? 'aside' : ''},${reloads ? 'reloads' : ''}`,
];

/** Installs the tools in a per-version directory, so that upgrades do not affect running containers. */
async function installTools({ directory, busybox }: ToolsOptions): Promise<string> {
  const program = await readFile(busybox);
  const path = join(directory, `bin-${hash('sha256', hash('sha256', program) + runnerScript).slice(0, 12)}`);
  await mkdir(path, { recursive: true });
  await chmod(path, 0o755);
  for (const [name, content] of Object.entries({ busybox: program, 'steps.sh': runnerScript })) {
    const isThere = await stat(join(path, name)).then(Boolean, () => false);
    if (!isThere) await writeDurably(join(path, name), content, { mode: 0o555 });
  }
  return path;
}

function progressIn(directory: string): StepTools['progress'] {
  return {
    read: (id) => readFile(join(directory, id), 'utf8').catch(ignoreMissing),
    write: (id, text) => writeDurably(join(directory, id), text),
    containers: async () => (await readdir(directory)).filter((name) => !name.includes('.')),
    remove: (id) => rm(join(directory, id), { force: true }),
  };
}
