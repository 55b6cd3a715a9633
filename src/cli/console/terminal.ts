/**
 * Connects the terminal to a process in an instance: input, output, size and signals. Always restores the terminal
 * afterwards.
 */

import type { Control } from '../../api/cells/stream-frames.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Socket } from '../../base/socket.ts';
import { readStream, sendControl, sendInput } from '../../client/stream.ts';
import { exitCodeOfSignal, exitCodes } from '../core/exit-codes.ts';
import type { Cli } from '../session/cli.ts';
import type { OutStream, SignalName } from '../terminal/io.ts';

/** The detach key is Ctrl-]. */
const detachByte = 0x1d;
const interruptByte = 0x03;
/** After this many Ctrl-C presses, exit even if the remote process does not react. */
const interruptsToGiveUp = 3;
const interruptSignal = 2;
const forwardedSignals: readonly SignalName[] = ['SIGINT', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2'];

export interface ConsoleOptions {
  /** What this terminal is connected to, for messages. */
  readonly name: string;
  readonly stdin: boolean;
  /** The remote process has a TTY, so every key press is forwarded. */
  readonly tty: boolean;
  /** Ctrl-] disconnects and leaves the process running. */
  readonly detachable: boolean;
  readonly forwardsSignals: boolean;
  /** Receives the typed bytes and returns those to send. `leave` disconnects. */
  readonly filterInput?: ((bytes: Uint8Array, leave: () => void) => Uint8Array) | undefined;
  /** Called with every control frame but the last. */
  readonly onControl?: ((control: Control) => void) | undefined;
  /** Called with the output of the process. */
  readonly onOutput?: ((data: Uint8Array) => void) | undefined;
  /** Called when the process exits, with the reason if it was terminated. */
  readonly onExit?: ((reason: string | undefined) => void) | undefined;
}

/** Returns the remote exit status, or 255 with a line on standard error when the connection failed. */
export async function joinConsole(cli: Cli, socket: Socket, options: ConsoleOptions): Promise<number> {
  const { io, signal } = cli;
  let isRaw = false;
  const restoreTerminal = (): void => {
    if (isRaw) io.stdin.setRawMode?.(false);
  };
  const warn = (message: string, hint: string | undefined): void => {
    cli.warn(`skep: ${options.name}: ${message}`);
    if (hint !== undefined) cli.warn(`  hint: ${hint}`);
  };
  const failed = (error: unknown): void => {
    restoreTerminal();
    if (!signal.aborted) warn(messageOf(error), error instanceof SkepError ? error.hint : undefined);
    socket.close();
  };
  /** The exit status, set once the client disconnects. */
  let left: number | undefined;
  const leave = (status: number): void => {
    left ??= status;
    socket.close();
  };
  const detach = (): void => leave(exitCodes.done);
  const giveUp = (): void => leave(exitCodeOfSignal(interruptSignal));
  const stops = [passSignals(cli, socket, options, giveUp)];
  signal.addEventListener('abort', detach, { once: true });
  const useTerminal = (): void => {
    stops.push(io.onSignal('SIGWINCH', () => sendSize(cli, socket)));
    isRaw = options.stdin && io.stdin.isTTY === true && io.stdin.setRawMode !== undefined;
    if (!isRaw) return;
    io.stdin.setRawMode?.(true);
    io.passNewlines();
  };
  // Only the cell knows whether a main process has a terminal.
  const onControl = (control: Control): void => {
    if (options.onControl !== undefined) options.onControl(control);
    else if (control.kind === 'notice') warn(control.message, control.hint);
    if (control.kind !== 'opened' || control.tty !== true) return;
    useTerminal();
    sendSize(cli, socket);
  };
  try {
    if (options.tty) useTerminal();
    if (options.stdin)
      stops.push(
        passInput(
          cli,
          socket,
          inputFilter(options, detach, () => isRaw),
          failed,
        ),
      );
    const code = await passOutput(cli, socket, { ...options, onControl });
    return left === undefined ? code : cli.signal.aborted ? exitCodes.failed : left;
  } catch (error) {
    if (left !== undefined) return left;
    failed(error);
    return exitCodes.transport;
  } finally {
    for (const stop of stops) stop();
    restoreTerminal();
    socket.close();
  }
}

/** Passes all input through except the detach key, if there is one. */
function inputFilter(
  options: ConsoleOptions,
  detach: () => void,
  isRaw: () => boolean,
): (bytes: Uint8Array) => Uint8Array {
  const { filterInput, detachable } = options;
  if (filterInput !== undefined) return (bytes) => filterInput(bytes, detach);
  return (bytes) => {
    // Ctrl-C must not kill a main process. In raw mode it arrives as a byte rather than a signal.
    const isLeaving = bytes.includes(detachByte) || (isRaw() && bytes.includes(interruptByte));
    if (!detachable || !isLeaving) return bytes;
    detach();
    return new Uint8Array(0);
  };
}

async function passOutput(cli: Cli, socket: Socket, options: ConsoleOptions): Promise<number> {
  const { io } = cli;
  const { name } = options;
  for await (const message of readStream(socket)) {
    if (message.kind === 'data') {
      options.onOutput?.(message.payload);
      await writeAll(message.channel === 'stderr' ? io.stderr : io.stdout, message.payload);
    } else if (message.control.kind === 'exit') {
      options.onExit?.(message.control.reason);
      return message.control.code ?? exitCodes.failed;
    } else if (message.control.kind === 'error') {
      throw new SkepError('Unavailable', message.control.message, { hint: message.control.hint });
    } else {
      options.onControl?.(message.control);
    }
  }
  const end = await socket.closed;
  throw new SkepError(
    'Unavailable',
    `the connection to ${name} was lost: ${end.reason || `code ${end.code}`}`,
  );
}

/** Applies backpressure if the terminal is slower than the process. */
async function writeAll(stream: OutStream, data: Uint8Array): Promise<void> {
  if (stream.write(data)) return;
  await new Promise<void>((resolve) => stream.once('drain', resolve));
}

/** Forwards input, pausing until each chunk has been sent. Returns a function that stops forwarding. */
function passInput(
  cli: Cli,
  socket: Socket,
  filter: (bytes: Uint8Array) => Uint8Array,
  failed: (error: unknown) => void,
): () => void {
  const { stdin } = cli.io;
  const take = (chunk: Uint8Array | string): void => {
    const bytes = filter(typeof chunk === 'string' ? new TextEncoder().encode(chunk) : chunk);
    if (bytes.length === 0) return;
    stdin.pause();
    sendInput(socket, bytes).then(() => stdin.resume(), failed);
  };
  const end = (): void => {
    sendControl(socket, { kind: 'endInput' }).catch(failed);
  };
  stdin.on('data', take);
  stdin.on('end', end);
  stdin.resume();
  return () => {
    stdin.off('data', take);
    stdin.off('end', end);
    stdin.pause();
  };
}

function send(socket: Socket, control: Parameters<typeof sendControl>[1]): void {
  // A closed socket is reported by the output loop.
  sendControl(socket, control).catch(() => undefined);
}

function sendSize({ io }: Cli, socket: Socket): void {
  const size = terminalSize(io.stdout);
  if (size !== undefined) send(socket, { kind: 'resize', size });
}

function passSignals(cli: Cli, socket: Socket, options: ConsoleOptions, giveUp: () => void): () => void {
  const { io } = cli;
  const stops: (() => void)[] = [];
  let interrupts = 0;
  for (const name of options.forwardsSignals ? forwardedSignals : []) {
    stops.push(
      io.onSignal(name, () => {
        send(socket, { kind: 'signal', name });
        if (name === 'SIGINT') interrupts += 1;
        if (interrupts >= interruptsToGiveUp) giveUp();
      }),
    );
  }
  return () => {
    for (const stop of stops) stop();
  };
}

/** Columns and rows of a terminal; undefined for anything else. */
export function terminalSize(stream: OutStream): { columns: number; rows: number } | undefined {
  const { columns, rows } = stream;
  return stream.isTTY === true && columns && rows ? { columns, rows } : undefined;
}
