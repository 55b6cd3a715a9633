/** Streams large amounts of data through stdin and stdout with backpressure. */
import { PassThrough } from 'node:stream';
import type { Cli } from './cli.ts';

export function writeToStdout({ io, signal }: Cli, chunk: Uint8Array): Promise<void> | undefined {
  if (io.stdout.write(chunk)) return undefined;
  return new Promise((resolve, reject) => {
    const stop = (): void => reject(signal.reason as Error);
    signal.addEventListener('abort', stop, { once: true });
    io.stdout.once('drain', () => resolve(signal.removeEventListener('abort', stop)));
  });
}

export function inputOf({ io: { stdin } }: Cli, signal: AbortSignal): PassThrough {
  const input = new PassThrough({ signal });
  const take = (chunk: Uint8Array | string): void => void (input.write(chunk) || stdin.pause());
  stdin.on('data', take);
  stdin.on('end', () => input.end());
  input.on('drain', () => stdin.resume());
  input.on('close', () => {
    stdin.off('data', take);
    stdin.pause();
  });
  stdin.resume();
  return input;
}
