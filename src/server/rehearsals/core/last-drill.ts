/** Which result a volume or application keeps when its drills overlap. */
import { isFuture } from '../../../model/stored-time.ts';
import type { Volume } from '../../../model/volume.ts';

type Drill = NonNullable<Volume['lastDrill']>;

/** A drill that began before a failure may have tried an older backup, so its pass clears nothing. */
export const drillThatCounts = <T extends Drill>(stored: T | undefined, ended: T, begunAt: number): T =>
  ended.hasPassed && stored?.hasPassed === false && stored.at > begunAt && !isFuture(stored.at, ended.at)
    ? stored
    : ended;
