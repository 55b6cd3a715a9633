/** Runs a local `skep` command in a pane, on its own pseudo-terminal. */
import type { Control } from '../api/cells/stream-frames.ts';
import { errorBodyOf, SkepError } from '../base/core/errors.ts';
import type { ConsoleEnd, ConsoleLinkOptions, PaneLink } from './console-link.ts';
import { problemText } from './core/actions/subject.ts';
import type { Size } from './core/screen/key.ts';

export interface Program {
  readonly output: AsyncIterable<{ readonly data: Uint8Array }>;
  write(data: Uint8Array): Promise<void>;
  resize(size: Size): Promise<void>;
  readonly exitCode: Promise<number | undefined>;
}

/** Starts `skep` with these arguments. The signal stops it. Throws if it cannot be started. */
export type RunProgram = (
  args: readonly string[],
  options: { readonly size: Size; readonly signal: AbortSignal },
) => Promise<Program>;

type Options = Pick<ConsoleLinkOptions, 'request' | 'size' | 'onOutput' | 'onOpen'> & {
  readonly runProgram: RunProgram;
};

export class ProgramLink implements PaneLink {
  readonly cell = '';
  readonly session = undefined;
  readonly #options: Options;
  readonly #stop = new AbortController();
  #program: Program | undefined;

  constructor(options: Options) {
    this.#options = options;
  }

  get isOpen(): boolean {
    return this.#program !== undefined;
  }

  async run(signal: AbortSignal): Promise<ConsoleEnd | undefined> {
    const { request, size, onOutput, onOpen, runProgram } = this.#options;
    const ends = AbortSignal.any([signal, this.#stop.signal]);
    try {
      const program = await runProgram(request.args ?? [], { size: size(), signal: ends });
      this.#program = program;
      onOpen(false, undefined);
      for await (const { data } of program.output) await onOutput(data);
      const code = await program.exitCode;
      return signal.aborted ? undefined : { code, isLeft: false, message: endText(code) };
    } catch (error) {
      if (signal.aborted) return undefined;
      return { code: undefined, isLeft: false, message: problemText(errorBodyOf(error)) };
    } finally {
      this.#program = undefined;
    }
  }

  retryNow(): void {
    // A local command has no connection to retry.
  }

  send(bytes: Uint8Array): Promise<void> {
    return (
      this.#program?.write(bytes) ?? Promise.reject(new SkepError('NotRunning', 'the command has exited'))
    );
  }

  async control(message: Control): Promise<void> {
    if (message.kind === 'resize') await this.#program?.resize(message.size);
    else if (message.kind === 'close') this.#stop.abort();
  }
}

const endText = (code: number | undefined): string =>
  code === 0 ? 'done' : code === undefined ? 'exited' : `exited with status ${code}`;
