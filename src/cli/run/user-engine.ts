/** Finds the engine of the user's `docker` command, so that Skep reads an image where `docker build` has put it. */
import { existsSync } from 'node:fs';
import { connectEngine, type Engine, type EngineAddress, findEngine } from '../../agent/docker/engine.ts';
import { cleanLine } from '../../base/core/clean-text.ts';
import { SkepError } from '../../base/core/errors.ts';
import { silentLog } from '../../base/log.ts';
import { systemClock } from '../../base/node/system-clock.ts';
import { outputOfFailure, type ProgramOutput, runShortProgram } from '../../base/short-program.ts';
import { ProgramSocket } from './program-socket.ts';

const askMaxMs = 30_000;
const usualHost = 'unix:///var/run/docker.sock';
const hint = "check that 'docker info' works. 'docker context ls' shows which engine it uses";

let shared: Engine | undefined;

/** Shared across the command, so connections are reused. */
export async function userEngine(signal: AbortSignal): Promise<Engine> {
  shared ??= connectEngine({ address: await findUserEngine(signal), clock: systemClock, log: silentLog });
  return shared;
}

/** Delegates to `docker`, which alone knows how DOCKER_HOST, DOCKER_CONTEXT and its config files interact. */
async function findUserEngine(signal: AbortSignal): Promise<EngineAddress> {
  const context = await askDocker(['context', 'inspect', '--format={{.Endpoints.docker.Host}}'], signal);
  const host = context.stdout.trim();
  if (!/^[a-z]+:\/\/\S*$/.test(host)) {
    // Podman's `docker` has no contexts, and a machine may have only a socket.
    if (!(await askDocker(['--version'], signal)).stdout.startsWith('Docker version'))
      return findEngine(undefined);
    throw new SkepError(
      'InvalidConfig',
      `cannot determine which engine Docker is using: ${reasonIn(context.stderr)}`,
      { hint },
    );
  }
  if (host === usualHost && !existsSync(usualHost.replace('unix://', '')) && !process.env['DOCKER_HOST'])
    return findEngine(undefined);
  const path = /^unix:\/\/(\/.+)$/.exec(host)?.[1];
  return path !== undefined && existsSync(path) ? { kind: 'socket', path } : throughDocker(host);
}

/** `docker` makes the connection, with the user's own ssh or certificates. */
function throughDocker(host: string): EngineAddress {
  const name = cleanLine(host, 200);
  const failure = (stderr: string) =>
    new SkepError('Unavailable', `cannot connect to the Docker engine at ${name}: ${reasonIn(stderr)}`, {
      hint,
    });
  return {
    kind: 'program',
    name,
    connect: () => new ProgramSocket('docker', ['system', 'dial-stdio'], failure),
  };
}

/** Returns the last line, without the ssh command that Docker prepends. */
function reasonIn(stderr: string): string {
  const last = stderr.trim().split('\n').at(-1) ?? '';
  return cleanLine(last.replace(/^.*\bstderr=(?=\S)/, ''), 400) || 'unknown error';
}

/** stdout and stderr are empty if `docker` is not installed. */
function askDocker(args: readonly string[], signal: AbortSignal): Promise<ProgramOutput> {
  return runShortProgram('docker', args, { deadlineMs: askMaxMs, signal }).catch((error: unknown) => {
    signal.throwIfAborted();
    return { stdout: '', stderr: outputOfFailure(error).stderr };
  });
}
