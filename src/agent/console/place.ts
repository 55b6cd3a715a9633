/** Abstracts where a console's process runs: in a container or on the host. */
import type { Clock } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { instanceName } from '../../model/instance-name.ts';
import { consoleTries } from '../core/console-args.ts';
import type { Container } from '../core/container.ts';
import type { OpenHostShell } from '../host.ts';
import type { ProcessStream, Runtime, TerminalSize } from '../runtime.ts';
import { type Program, startProgram, whyItEnded } from './program.ts';

export interface ConsolePlace {
  /** The instance (`web/0`), task or cell name. */
  readonly target: string;
  /** Empty for a console on the host itself. */
  readonly instanceGuid: string;
  readonly isHost: boolean;
  /** The command, or empty for a login shell. */
  readonly args: readonly string[];
  /** Throws if the program cannot be started. */
  start(options: StartOptions): Promise<Program>;
  /** Returns undefined if the program exited on its own. */
  whyEnded(code: number | undefined): Promise<string | undefined>;
  /** Converts a process error into an actionable one. */
  explain(error: SkepError): SkepError;
}

export interface StartOptions {
  readonly session: string;
  /** Called when the program starts. */
  size(): TerminalSize;
  /** Aborting kills the program. */
  readonly signal: AbortSignal;
}

export interface ContainerPlaceOptions {
  readonly runtime: Runtime;
  readonly exec: Runtime['exec'];
  readonly clock: Clock;
  readonly container: Container;
  readonly args: readonly string[];
  readonly user: string | undefined;
}

export function containerPlace({
  runtime,
  exec,
  clock,
  container,
  args,
  user,
}: ContainerPlaceOptions): ConsolePlace {
  const { kind, guid, index, instanceGuid } = container.identity;
  const target = kind === 'lrp' ? instanceName(guid, index) : guid;
  const containerId = container.id;
  return {
    target,
    instanceGuid,
    isHost: false,
    args,
    start: (options) => startProgram({ exec, containerId, tries: consoleTries(args), user, ...options }),
    whyEnded: (code) => whyItEnded({ runtime, clock, containerId, code }),
    explain(error) {
      // Explain only a missing shell, which the user can work around.
      if (error.code !== 'NotRunning' || args.length > 0) return error;
      return new SkepError('NotRunning', `the container of ${target} has no shell (bash, ash or sh)`, {
        hint: `specify a command that exists in the image: skep exec ${target} -- COMMAND`,
        cause: error,
      });
    },
  };
}

export function hostPlace(cellId: string, openShell: OpenHostShell): ConsolePlace {
  return {
    target: cellId,
    instanceGuid: '',
    isHost: true,
    args: [],
    async start({ session, size, signal }) {
      const process = await openShell({ session, size: size(), signal });
      return { process, output: outputOf(process), exitCode: () => process.exitCode };
    },
    whyEnded: () => Promise.resolve(undefined),
    explain: (error) => error,
  };
}

async function* outputOf(process: ProcessStream): AsyncGenerator<Uint8Array> {
  for await (const { data } of process.output) yield data;
}
