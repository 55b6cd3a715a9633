/** Whether a running program still matches its files on disk, and what the doctor reports about it. */
import { asked, type Check, check, type Found } from '../../api/status/doctor-shapes.ts';

export interface RunningProgram {
  /** The version output of the running executable. */
  readonly banner: Found<string>;
  readonly replacedFiles: readonly string[];
}

/** The executable and libraries in /proc/PID/maps that are gone from disk. Shared and JIT memory also shows as deleted. */
export function replacedFilesIn(maps: string): string[] {
  const matches = maps.matchAll(/^\S+ r-xp \S+ \S+ \d+ +(\/(?!memfd:|dev\/).+) \(deleted\)$/gm);
  return [...new Set(Array.from(matches, ([, path = '']) => path))];
}

export const versionIn = (banner: string): string =>
  /(?:version | v)(\d+\.[\d.]+)/.exec(banner)?.[1] ?? 'unknown';

/** @param checkBanner checks the version of a program whose files have not been replaced */
export function programCheck(
  id: string,
  program: Found<RunningProgram>,
  checkBanner = (banner: Found<string>): Check =>
    asked(id, banner, (text) => check(id, 'ok', versionIn(text))),
): Check {
  return asked(id, program, ({ banner, replacedFiles: [file] }) => {
    if (file === undefined) return checkBanner(banner);

    const version = 'found' in banner ? versionIn(banner.found) : 'an old version';
    const remedy =
      'Skep switches to the new version automatically. If this takes more than a minute, check the log: journalctl -u skep -g program.update_failed';
    return check(id, 'warn', `${version} is still running, but ${file} has been replaced`, remedy);
  });
}
