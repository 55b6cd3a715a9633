/** Explains why the version gate refuses a peer. */

import { SkepError } from '../base/core/errors.ts';
import { currentRelease, previousRelease, skippedRelease } from '../model/release.ts';

/** The error for a cluster whose `member`, such as `server h1`, is more than one release away from `target`. */
export const skipRefusal = (member: string, version: string, target: string): SkepError =>
  new SkepError(
    'InvalidConfig',
    `${member} runs Skep ${version}, and a cluster cannot skip a release on its way to ${target}`,
    {
      hint: `first upgrade every host to ${skippedRelease(version, target)}: skep upgrade FILE`,
    },
  );

export const unsupportedText = (peer: string, version: string): string =>
  `${peer} runs Skep ${version}, but this cluster requires ${previousRelease} or later`;

export const reinstallHint = `run the ${currentRelease} release file on that host, which keeps its data: sudo sh skep-VERSION-linux-ARCH.run`;
