/** Calls the verbs of core/runner-script.ts in a container. */
import { SkepError } from '../../base/core/errors.ts';
import type { EnvVar } from '../../model/workload.ts';
import type { ProcessStream, Runtime } from '../runtime.ts';
import { runnerCommand } from './core/runner-script.ts';
import { StepError } from './core/step-error.ts';
import type { InContainer } from './ports.ts';

export interface Call extends InContainer {
  readonly user?: string | undefined;
  readonly env?: readonly EnvVar[] | undefined;
  readonly input?: AsyncIterable<Uint8Array>;
}

const stderrMaxChars = 400;

export class Runner {
  readonly #runtime: Pick<Runtime, 'exec'>;

  constructor(runtime: Pick<Runtime, 'exec'>) {
    this.#runtime = runtime;
  }

  start(
    { containerId, signal, user, env }: Call,
    words: readonly string[],
    stdin: boolean,
  ): Promise<ProcessStream> {
    return this.#runtime.exec(containerId, {
      args: runnerCommand(...words),
      tty: false,
      stdin,
      user,
      env,
      signal,
    });
  }

  /**
   * Streams a verb's output. Throws `StepError` with the verb's or engine's message on failure, or another error if it
   * failed without a message.
   */
  async *output(call: Call, ...words: readonly string[]): AsyncGenerator<Uint8Array> {
    const process = await this.start(call, words, call.input !== undefined);
    const feeding = call.input && feed(process, call.input);
    feeding?.catch(() => undefined);
    let [said, printed] = ['', ''];
    for await (const { stream, data } of process.output) {
      const text = Buffer.from(data.subarray(0, stderrMaxChars)).toString();
      if (stream === 'stderr') said = (said + text).slice(0, stderrMaxChars);
      else {
        printed ||= text;
        yield data;
      }
    }
    const status = await process.exitCode;
    call.signal.throwIfAborted();
    if (status === 0) return await feeding;
    // Docker reports an unknown user on stdout.
    const reason = (said || (status === 126 ? printed : '')).trim().replace(/\s+/g, ' ');
    if (reason !== '') throw new StepError(reason);
    throw new SkepError('Unavailable', `Skep's helper process in the container exited with status ${status}`);
  }

  /** Like `output`, for a verb that prints at most one short line. */
  async call(call: Call, ...words: readonly string[]): Promise<string> {
    let text = '';
    for await (const data of this.output(call, ...words))
      text = (text + Buffer.from(data).toString()).slice(0, stderrMaxChars);
    return text.trim();
  }
}

/**
 * Ignores failed writes, because tar stops reading at the end of an archive. Its exit status shows whether it got
 * everything.
 */
async function feed(process: ProcessStream, input: AsyncIterable<Uint8Array>): Promise<void> {
  try {
    for await (const data of input) {
      const isTaken = await process.write(data).then(
        () => true,
        () => false,
      );
      if (!isTaken) return;
    }
  } finally {
    process.endInput();
  }
}
