/**
 * Derives a crash cause from its reason text. The release at commit 2c18f6e writes only the text, so these patterns
 * must match its wording. All other code should call `lastCrash`.
 */
import type { CrashCause } from './crash-cause.ts';
import { signalOf } from './exit-status.ts';

/** Returns the cause of the last crash, or undefined if there was none or its reason is unknown. */
export function lastCrash({
  crashCause,
  crashReason,
}: {
  readonly crashCause?: CrashCause | undefined;
  readonly crashReason?: string | undefined;
}): CrashCause | undefined {
  return crashCause ?? (crashReason === undefined ? undefined : causeOfReason(crashReason));
}

const sentences: readonly (readonly [RegExp, (match: RegExpExecArray) => CrashCause])[] = [
  [/^Exited(?: with status (\d+))?(?: \((?!out of memory)[a-z ]+\))?( \(out of memory\))?/, exited],
  [/^container vanished/, () => ({ code: 'vanished' })],
  [
    /^Instance never healthy after ([\d.]+)s/,
    ([, s]) => ({ code: 'start-timeout', afterMs: Number(s) * 1_000 }),
  ],
  [/^Instance became unhealthy/, () => ({ code: 'check-failed' })],
  // The text does not distinguish a wrong name from an unreachable registry.
  [/^failed to create container: cannot pull image /, () => ({ code: 'image-unreachable' })],
  [/^failed to run container: .*the command cannot be run in this image/, () => ({ code: 'command' })],
  [/^failed to (?:create|run) container/, () => ({ code: 'refused' })],
];

export function causeOfReason(reason: string): CrashCause {
  for (const [pattern, causeOf] of sentences) {
    const match = pattern.exec(reason);
    if (match !== null) return causeOf(match);
  }
  return { code: 'exited' };
}

function exited([, digits, isOutOfMemory]: RegExpExecArray): CrashCause {
  const status = digits === undefined ? undefined : Number(digits);
  const signal = status === undefined ? undefined : signalOf(status);
  return {
    code: isOutOfMemory === undefined ? 'exited' : 'out-of-memory',
    ...(status === undefined ? {} : { status }),
    ...(signal === undefined ? {} : { signal }),
  };
}
