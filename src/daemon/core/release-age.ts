/** Skep ships its own Node and libraries, which apt never patches, so an old release is a security risk. */
import { type Check, check } from '../../api/status/doctor-shapes.ts';

/** Set for each release. `npm run check:patches` fails while it is out of date. */
export const releaseDate = '2027-01-08';

const maxAgeMs = 183 * 86_400_000;

export function releaseAgeCheck(now: number): Check {
  if (now - Date.parse(releaseDate) <= maxAgeMs)
    return check('release.age', 'ok', `released on ${releaseDate}`);

  return check(
    'release.age',
    'warn',
    `released on ${releaseDate}, more than six months ago. Its bundled Node.js may be missing security fixes`,
    'install the latest release of Skep, then run: skep upgrade',
  );
}
