/** The oldest restic that can open the repositories of every other host. */

export const oldestRestic = '0.14';
export const newerResticHint = `install restic ${oldestRestic} or later as /usr/local/bin/restic, from https://github.com/restic/restic/releases`;

/** Returns the version in the output of `restic version`, if it is too old. */
export const outdatedRestic = (output: string): string | undefined =>
  /^restic (0\.(\d|1[0-3])\.\d+)/m.exec(output)?.[1];
