/** Which result a volume keeps when its drills overlap. */
import { isFuture } from '../../../model/stored-time.ts';
import type { Volume } from '../../../model/volume.ts';

type Drill = NonNullable<Volume['lastDrill']>;

/** A drill that began before a failure may have tried an older backup, so its pass clears nothing. */
export const drillThatCounts = (stored: Drill | undefined, ended: Drill, begunAt: number): Drill =>
  ended.hasPassed && stored?.hasPassed === false && stored.at > begunAt && !isFuture(stored.at, ended.at)
    ? stored
    : ended;
