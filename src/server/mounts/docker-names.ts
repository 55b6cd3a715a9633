/** The name that Docker would give to a volume: the `name:` of its Compose file, or else PROJECT_KEY. */
import type { ApplicationVolume } from '../../model/application.ts';
import { defaultDomain } from '../../model/defaults.ts';
import { perInstanceTemplate } from '../../model/docker-volume.ts';
import type { VolumeId } from '../../model/volume-use.ts';
import type { ApiContext } from '../context.ts';
import { readRevision } from '../records/applications.ts';

const perInstance = new RegExp(`[._-]?${perInstanceTemplate.source}`, 'g');

/** A volume's name is its Docker name without the project prefix, so the Docker name is one of these two. */
export const possibleNames = ({ domain, name }: VolumeId): string[] => [`${domain}_${name}`, name];

/** The Docker name of a volume that is not in a Compose file, such as one created by `skep run`. */
export const plainName = ({ domain, name }: VolumeId): string =>
  domain === defaultDomain ? name : `${domain}_${name}`;

/** The entry `data` also matches `data.0` and `data.host-a`. */
export const entryOf = (entries: readonly ApplicationVolume[], name: string): ApplicationVolume | undefined =>
  entries.find((entry) => entry.name === name) ??
  entries
    .filter((entry) => name.startsWith(`${entry.name}.`))
    .sort((a, b) => b.name.length - a.name.length)[0];

/** The Docker name, including the instance suffix. Undefined for an anonymous volume or a directory. */
export const nameByEntry = ({ adopt, name: stem }: ApplicationVolume, name: string): string | undefined =>
  adopt && `${adopt.replace(perInstance, '').replace(/^[._-]+/, '')}${name.slice(stem.length)}`;

/** Returns a lookup for a volume's entry in the latest Compose file that declared it. Reads each revision only once. */
export function entryReader(context: ApiContext, signal: AbortSignal) {
  const read = new Map<string, readonly ApplicationVolume[]>();
  return async ({ domain, name }: VolumeId): Promise<ApplicationVolume | undefined> => {
    const application = context.replica.state.applications.get(domain)?.value;
    if (application === undefined) return undefined;
    for (const { number } of application.history) {
      const key = `${domain}/${number}`;
      const entries = read.get(key) ?? (await readRevision(context, application, number, signal)).volumes;
      read.set(key, entries);
      const entry = entryOf(entries, name);
      if (entry !== undefined) return entry;
    }
    return undefined;
  };
}
