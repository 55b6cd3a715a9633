/** Runs `docker` or another local builder. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { z } from 'zod';
import { errnoOf } from '../../base/core/errno.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { readJson } from '../../base/core/read-json.ts';
import { familyOf } from '../../base/cpu-share.ts';
import type { Build } from '../../compose/translate/builds.ts';
import { isExact, splitImage } from '../../model/image-name.ts';
import { escapeLines, verbatim } from '../core/escape.ts';
import type { Cli } from '../session/cli.ts';
import type { LocalBase } from './build-inputs.ts';

const buildMaxMs = 6 * 3_600_000;
const askMaxMs = 60_000;
/** From this release on, `docker build` uses BuildKit by default, through the buildx plugin. */
const buildxRelease = 23;

export interface BuildOptions {
  readonly folder: string;
  readonly platform: string | undefined;
  /** Pull newer base images. */
  readonly pull: boolean;
}

export async function runBuild(cli: Cli, build: Build, options: BuildOptions): Promise<void> {
  const { service, image, args, input, env } = build;
  const { folder, platform, pull } = options;
  cli.note(`Building ${image} for ${service}`);
  // Podman's `docker` shim does not print a Docker version.
  const release = Number(/^Docker version (\d+)/.exec((await ask(cli, ['--version'])) ?? '')?.[1]);
  const asksForBuildKit = release < buildxRelease && !build.needsOldBuilder && !cli.io.env['DOCKER_BUILDKIT'];
  const variables = {
    ...env,
    ...(asksForBuildKit && { DOCKER_BUILDKIT: '1' }),
    // Attestations contain a timestamp, so every build would produce a different image.
    BUILDX_NO_DEFAULT_ATTESTATIONS: '1',
    BUILDKIT_PROGRESS: 'plain',
  };
  const flags = [...(platform === undefined ? [] : [`--platform=${platform}`]), ...(pull ? ['--pull'] : [])];
  const words = ['docker', 'build', ...flags, ...args];
  const { code, last } = await runBuilder(cli, words, { folder, input, env: variables });
  if (code !== 0)
    throw failedBuild(`docker build for ${service}`, code, await hintFor(cli, last, release, platform));
}

/** Streams the builder's output, and returns its tail along with the exit status. */
export async function runBuilder(
  cli: Cli,
  words: readonly string[],
  call: Omit<ProgramCall, 'maxMs' | 'onOutput'>,
) {
  let last = '';
  const onOutput = (text: string): void => {
    last = (last + text).slice(-4_096);
    if (cli.flags.quiet !== true) cli.io.stderr.write(escapeLines(text));
  };
  const code = await run(cli, words, { ...call, maxMs: buildMaxMs, onOutput });
  if (code !== 0 && cli.flags.quiet === true) cli.warn(verbatim(escapeLines(last.trimEnd())));
  return { code, last };
}

export function failedBuild(what: string, code: number | null, hint?: string): SkepError {
  const how = code === null ? 'was interrupted or timed out after 6 hours' : `exited with status ${code}`;
  return new SkepError('Internal', `${what} ${how}; the application was not changed`, { hint });
}

async function hintFor(cli: Cli, said: string, release: number, platform = "the hosts' platform") {
  if (/Dockerfile: no such file|Cannot locate specified Dockerfile/.test(said))
    return 'add a Dockerfile, or set x-skep.build.command to use another builder such as pack';
  if (/connect to the Docker (daemon|API)/i.test(said))
    return 'start Docker on this machine, or build on a host by setting DOCKER_HOST=ssh://root@HOST';
  if (/exec format error/.test(said))
    return `this machine cannot run binaries for ${platform}: run 'apt-get install qemu-user-static', or build on that platform`;
  if (!/requires BuildKit|buildx component is missing|unknown flag/.test(said)) return undefined;
  if (release >= buildxRelease)
    return (await ask(cli, ['buildx', 'version'])) === undefined
      ? "this build requires BuildKit. To install it: apt-get install docker-buildx (or docker-buildx-plugin if you use Docker's apt repository)"
      : undefined;
  return release < buildxRelease
    ? `this build requires Docker ${buildxRelease} or later with buildx`
    : undefined;
}

const inspectedSchema = z.object({
  Id: z.string(),
  RepoDigests: z.array(z.string()).nullish(),
  // Reported by Docker 29.2 and later.
  Identity: z.object({ Build: z.unknown().optional(), Pull: z.unknown().optional() }).nullish(),
  // Only with the containerd store, which gives local builds a digest too.
  Descriptor: z.object({}).nullish(),
});

/** Returns undefined if this machine does not have the image, or is known to have pulled it. */
export async function findLocalBase(cli: Cli, image: string): Promise<LocalBase | undefined> {
  const text = await ask(cli, ['image', 'inspect', '--format={{json .}}', '--', image]);
  const found = text === undefined ? undefined : readJson(inspectedSchema, text);
  if (found === undefined) return undefined;

  const { Id: id, RepoDigests, Identity, Descriptor } = found;
  if (Identity?.Build !== undefined || !RepoDigests?.length) return { image, id, isBuilt: true };
  return Descriptor && Identity?.Pull === undefined && !isExact(image)
    ? { image, id, isBuilt: false }
    : undefined;
}

/** `docker build --pull` fails on a local base image, or replaces it with a registry's image of the same name. */
export async function canPullBases(cli: Cli, bases: readonly LocalBase[]): Promise<boolean> {
  if (bases.some(({ isBuilt }) => isBuilt)) return false;

  for (const { image, id } of bases) {
    // Docker already has this digest, so the pull only confirms that the registry has it too.
    if ((await ask(cli, ['pull', '--quiet', '--', `${splitImage(image).name}@${id}`])) !== undefined)
      continue;

    cli.note(
      `Not pulling base images, because ${image} may be a local build. If it is not, run: docker pull ${image}`,
    );
    return false;
  }
  return true;
}

/** Returns the output of a `docker` command, or undefined if it fails or Docker is not installed. */
export async function ask(cli: Cli, args: readonly string[]): Promise<string | undefined> {
  let output = '';
  const onOutput = (text: string, isError: boolean): void => void (output += isError ? '' : text);
  const code = await run(cli, ['docker', ...args], { maxMs: askMaxMs, onOutput }).catch(() => null);
  cli.signal.throwIfAborted();
  return code === 0 ? output : undefined;
}

interface ProgramCall extends Partial<Pick<Build, 'input' | 'env'>> {
  readonly folder?: string;
  readonly maxMs: number;
  onOutput(text: string, isError: boolean): void;
}

/** Returns the exit status, or null if the process was killed by a signal. */
async function run(
  { io, signal }: Cli,
  [program = '', ...args]: readonly string[],
  call: ProgramCall,
): Promise<number | null> {
  signal.throwIfAborted();
  // Avoid spawn's `timeout`: if the program fails to start, the timer leaks and keeps skep running.
  const child = spawn(program, args, { cwd: call.folder || '.', env: { ...io.env, ...call.env } });
  await once(child, 'spawn').catch((error: unknown) => {
    throw notStarted(program, error);
  });
  // The child may exit without reading its input.
  child.stdin.on('error', () => undefined).end(call.input);
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => call.onOutput(text, stream === child.stderr));
  const late = new AbortController();
  const timer = setTimeout(() => late.abort(), call.maxMs);
  const ending = AbortSignal.any([signal, late.signal]);
  try {
    return ((await once(child, 'close', { signal: ending })) as [number | null])[0];
  } catch {
    stop(child);
    signal.throwIfAborted();
    return null;
  } finally {
    clearTimeout(timer);
  }
}

function notStarted(program: string, error: unknown): SkepError {
  if (errnoOf(error) !== 'ENOENT')
    return new SkepError('InvalidRequest', `cannot run ${program} for the build: ${messageOf(error)}`, {
      hint: 'check that the file is executable: chmod +x',
    });
  return new SkepError('InvalidRequest', `\`build\` requires ${program} on this machine`, {
    hint: `install ${program === 'docker' ? 'Docker' : 'it'}, or build the image elsewhere and set \`image\``,
  });
}

/** The child is not in its own process group, because it then could not prompt for a password on the terminal. */
function stop(child: ChildProcessWithoutNullStreams): void {
  // Once the child has exited, its PID may have been reused.
  const hasEnded = (child.exitCode ?? child.signalCode) !== null;
  for (const pid of hasEnded ? [] : familyOf(String(child.pid))) {
    try {
      process.kill(Number(pid), 'SIGTERM');
    } catch {
      // The process has exited, or belongs to another user.
    }
  }
  for (const pipe of [child.stdin, child.stdout, child.stderr]) pipe.destroy();
  child.unref();
}
