/** Estimates how long a standby sync pauses containers, and suggests fixes if that is too long. */
import { type Advice, advice, type Way, wayText } from '../base/core/advice.ts';
import { formatBytes } from '../base/core/text.ts';
import { spanOf } from '../base/core/words.ts';
import { pauseLimitMaxMs, type Standby } from '../model/volume-standby.ts';
import { restFactor, secondsText } from './standby.ts';

/** The assumed read rate. Without snapshots, the home cell reads each changed file in full during the pause. */
export const pauseBytesPerSecond = 300 * 2 ** 20;
/** A safety factor, because the next pause may take longer than estimated. */
const limitMargin = 1.5;
/** A guess, because the remaining work of a timed-out pause is unknown. */
const ranOutFactor = 2;
const longPauseMs = 1_000;

export interface PauseFacts {
  /** The volume name as used in commands. */
  readonly volume: string;
  readonly limitMs: number;
  /** The total size of all volumes that share the pause, if known. */
  readonly bytes?: number | undefined;
  /** Undefined if the volume has no home yet or its home is offline. */
  readonly canSnapshot?: boolean | undefined;
  readonly pause?: Standby['pause'];
  /** The estimated duration that made the home cell decline the last pause. */
  readonly expectedMs?: number | undefined;
  /** A cell with snapshots that could be the home. */
  readonly betterHome?: string | undefined;
  /** How to give the home snapshots. */
  readonly poolFix?: Way | undefined;
  /** True if the setting comes from a Compose file, so `skep up` would revert a change made by a command. */
  readonly isInFile?: boolean | undefined;
  /** With failover, the loss limit sets the sync interval and the standby copy cannot be disabled. */
  readonly hasFailover?: boolean | undefined;
}

export interface PauseOutlook {
  readonly text: string;
  /** Present when the pause may not fit its limit. */
  readonly advice?: Advice;
}

const limitText = (ms: number): string => `${ms / 1_000} s`;

export const pauseLimitText = (limitMs: number): string =>
  `the pause reached its limit of ${limitText(limitMs)}`;

export const declinedText = (expectedMs: number, limitMs: number): string =>
  `the estimated pause of ${secondsText(expectedMs)} exceeds the limit of ${limitText(limitMs)}, so the containers were not paused`;

export function pauseOutlook(facts: PauseFacts): PauseOutlook {
  const { limitMs, poolFix } = facts;
  const { text, ms } = estimate(facts);
  if (ms === undefined) return { text };

  const fix = poolFix && ms >= longPauseMs ? ` For shorter pauses, ${wayText(poolFix)}.` : '';
  if (ms <= limitMs) return { text: `${text} The limit is ${limitText(limitMs)}.${fix}` };
  return {
    text: `${text} This exceeds the pause limit of ${limitText(limitMs)}.`,
    advice: pauseAdvice(facts),
  };
}

/** Whether the estimate depends on the size of the volumes. */
export const dependsOnSize = (facts: PauseFacts): boolean =>
  estimate({ ...facts, bytes: 0 }).ms !== estimate({ ...facts, bytes: Number.MAX_SAFE_INTEGER }).ms;

/** Prefers observed pauses to a size-based estimate. `ms` is omitted if there is no estimate. */
function estimate({ limitMs, bytes, canSnapshot, pause, expectedMs }: PauseFacts): {
  text: string;
  ms?: number;
} {
  if (expectedMs !== undefined)
    return {
      text: `On the last sync attempt, the containers would have been paused for about ${secondsText(expectedMs)}.`,
      ms: expectedMs,
    };

  const readMs =
    bytes === undefined || canSnapshot === true ? undefined : (1_000 * bytes) / pauseBytesPerSecond;
  if (pause?.ranOut === true) {
    const ms = Math.max(ranOutFactor * pause.ms, readMs ?? 0);
    return {
      text: `The last sync was aborted after pausing the containers for ${secondsText(pause.ms)}. A complete sync may pause them for ${secondsText(ms)} or more.`,
      ms,
    };
  }
  // A pause of 0 only means that no container was running.
  if (pause !== undefined && pause.ms > 0)
    return { text: `The containers were last paused for ${secondsText(pause.ms)}.`, ms: pause.ms };
  if (canSnapshot === true)
    return {
      text: `The host supports snapshots, so how long containers are paused depends on the number of files rather than their size. The pause limit is ${limitText(limitMs)}.`,
    };

  const unless =
    canSnapshot === undefined && (readMs ?? Infinity) >= 1_000 ? ', unless the host uses XFS or btrfs' : '';
  if (bytes === undefined || readMs === undefined) {
    const fitting = formatBytes((limitMs / 1_000) * pauseBytesPerSecond);
    return {
      text: `The volume's size is not known yet. Containers are paused while each changed file is read in full${unless}. About ${fitting} can be read within the pause limit of ${limitText(limitMs)}.`,
    };
  }

  const takes = readMs < 1_000 ? 'less than 1 s' : `about ${secondsText(readMs)}`;
  return {
    text: `If all ${formatBytes(bytes)} changes between syncs, as is typical for a database, each sync pauses the containers for ${takes}${unless}.`,
    ms: readMs,
  };
}

/** Suggests fixes for a pause that exceeds its limit. */
export function pauseAdvice(facts: PauseFacts): Advice {
  const { volume, canSnapshot, isInFile } = facts;
  const replication = "for a database, use the database's built-in replication instead of a standby copy";
  return advice(
    ...longerPause(facts),
    ...(canSnapshot === true ? [] : snapshotFixes(facts)),
    facts.hasFailover
      ? { text: replication }
      : isInFile === true
        ? { text: `${replication}, with "standby: false"` }
        : { text: replication, command: ['volume', 'standby', volume, '--off'], loses: 'its standby copy' },
  );
}

function snapshotFixes({ volume, betterHome, poolFix }: PauseFacts): Way[] {
  const where = 'a host with XFS or btrfs, where larger files do not keep containers paused for longer';
  if (betterHome === undefined) return [poolFix ?? { text: `store the volume on ${where}` }];

  const move = { text: `move the volume to ${where}`, command: ['volume', 'move', volume, betterHome] };
  return poolFix ? [move, poolFix] : [move];
}

/** Suggests a higher pause limit, unless even the maximum is too low. */
function longerPause(facts: PauseFacts): Way[] {
  const { volume, limitMs, isInFile } = facts;
  const neededMs = Math.max(estimate(facts).ms ?? 0, limitMs);
  if (neededMs >= pauseLimitMaxMs) return [];

  const seconds = Math.ceil(Math.min(pauseLimitMaxMs, limitMargin * neededMs) / 1_000);
  const cost = facts.hasFailover
    ? ''
    : `, which increases the sync interval to about ${spanOf(restFactor * neededMs)}`;
  const text = `allow containers to be paused for longer during each sync${cost}`;

  return [
    isInFile === true
      ? { text: `${text}, with "pauseLimitMs: ${seconds * 1_000}" in its x-skep.standby` }
      : { text, command: ['volume', 'standby', volume, '--pause-limit', `${seconds}s`, '--now'] },
  ];
}
