/** Tracks copy progress and displays it on a terminal. */
import type { Timer } from '../../base/clock.ts';
import { formatBytes, plural } from '../../base/core/text.ts';
import type { Cli } from '../session/cli.ts';
import { redrawer } from '../terminal/redraw.ts';

const drawEveryMs = 250;
const warningsMax = 20;

export class Tally {
  files = 0;
  /** Bytes of file content. */
  bytes = 0;
  /** The total size in bytes, known only when copying a single file. */
  total: number | undefined;
  /** Shown instead of the rate while no data is being transferred. */
  doing: string | undefined;
  /** The copy differs from its source. */
  isPartial = false;
  readonly warnings: string[] = [];

  warn(text: string): void {
    if (this.warnings.length < warningsMax) this.warnings.push(text);
    else this.warnings[warningsMax] = 'further warnings omitted';
  }

  lacks(text: string): void {
    this.isPartial = true;
    this.warn(text);
  }

  /** Sockets, pipes and devices hold no data. */
  leaveOut(path: string): void {
    this.warn(`skipped ${path}: not a regular file, directory or link`);
  }
}

export function progressLine({ files, bytes, total, doing }: Tally, ms: number): string {
  const amount =
    total === undefined || total === 0
      ? `${formatBytes(bytes)} in ${plural(files, 'file')}`
      : `${formatBytes(bytes)} of ${formatBytes(total)} (${Math.min(100, Math.floor((100 * bytes) / total))}%)`;
  return `${amount}, ${doing ?? `${formatBytes(Math.round((1_000 * bytes) / ms))}/s`}`;
}

/** Shows progress while `work` runs, then prints the warnings, even if it fails. */
export async function withProgress<T>(cli: Cli, tally: Tally, work: () => Promise<T>): Promise<T> {
  const { clock, stderr } = cli.io;
  const draw = redrawer(stderr);
  const startedAt = clock.monotonic();
  let timer: Timer | undefined;
  const tick = (): void => {
    draw([progressLine(tally, clock.monotonic() - startedAt)]);
    timer = clock.after(drawEveryMs, tick);
  };
  if (stderr.isTTY === true && cli.flags.quiet !== true) timer = clock.after(drawEveryMs, tick);
  try {
    return await work();
  } finally {
    timer?.cancel();
    if (timer !== undefined) draw([]);
    for (const text of tally.warnings) cli.warn(`Warning: ${text}.`);
  }
}
