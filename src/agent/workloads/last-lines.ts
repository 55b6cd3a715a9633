/** Reads a container's last output, to help explain why it exited. */

import { withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { plainText } from '../../base/core/log-text.ts';
import type { KnownCause } from '../../model/crash-cause.ts';
import { isFormatError, reasonIndex, traceLinesMax } from '../../model/last-words.ts';
import type { SecretUser } from '../../model/secret-use.ts';
import type { CellContext } from '../cell-context.ts';
import { exitCause } from '../core/exit-reason.ts';
import type { Container, LogLine } from '../runtime.ts';

/** The timeout for reading a log, which can take seconds on a busy host. */
const deadlineMs = 3_000;
/** Older lines are included only as part of a stack trace that continues into the recent ones. */
const recentLines = 40;

/** If the log cannot be read in time, the exit is reported without it. */
export async function readLastLines(
  cell: CellContext,
  container: Container,
  work: SecretUser = {},
): Promise<LogLine[]> {
  const { id: containerId, identity } = container;
  const lines: LogLine[] = [];
  const late = (): SkepError => new SkepError('Timeout', 'timed out reading the log');
  try {
    await withDeadline(cell.clock, deadlineMs, cell.signal, late, async (signal) => {
      // A reboot erases the secrets but not the log, so fetch them again.
      await cell.secrets.ensure(identity.instanceGuid, work, signal);
      const hide = await cell.secrets.logHider(container, signal);
      for await (const line of cell.runtime.logs(containerId, { follow: false, tail: traceLinesMax, signal }))
        lines.push({ ...line, text: hide(line.text) });
    });
  } catch (error) {
    cell.log.debug('container.log_unread', { containerId, reason: messageOf(error) });
  }
  const older = lines.slice(0, 1 - recentLines).map(({ text }) => plainText(text));
  return lines.slice(Math.max(0, reasonIndex(older)));
}

/**
 * Determines why a container exited, including a CPU architecture mismatch. That is not checked before the start,
 * because some hosts emulate other CPUs.
 */
export async function endCause(
  { runtime, signal }: CellContext,
  image: string | undefined,
  container: Container,
  lines: readonly LogLine[],
): Promise<KnownCause> {
  const cause = exitCause(container, lines);
  if (image === undefined || !lines.some(({ text }) => isFormatError(text))) return cause;
  const held = await runtime.heldImage(image, { signal }).catch(() => undefined);
  if (held === undefined || held.platform.arch === process.arch) return cause;
  const line = `its image is built for ${held.platform.arch}, but the host is ${process.arch}`;
  return { ...cause, code: 'image-platform', line };
}
