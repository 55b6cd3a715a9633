/** Collects the `volumes` entries that apply to a service: its own, and those inherited through `volumes_from`. */
import { cleanPath } from '../read/paths.ts';
import type { Mount } from '../read/project.ts';
import type { Job, Member } from './job.ts';
import type { Location } from './location.ts';

export interface Line {
  readonly owner: Member;
  readonly mount: Mount;
  readonly location: Location;
  /** Another service names the owner in `volumes_from`. */
  readonly isLent: boolean;
}

/** Keyed by container path. */
export type Lines = ReadonlyMap<string, Line>;

const lenderOf = (text: string): string[] => text.replace(/^service:/, '').split(':');

/** Resolves each service only once, however many others inherit from it. */
export function mountLines({ members }: Job): (member: Member) => Lines {
  const byName = new Map(members.map((member) => [member.name, member]));
  const lent = new Set(
    members.flatMap(({ service }) => service.volumes_from?.map((text) => lenderOf(text)[0])),
  );
  const known = new Map<Member, Lines>();
  return function linesOf(owner: Member): Lines {
    const had = known.get(owner);
    if (had !== undefined) return had;
    // A later line wins over an earlier one with the same target.
    const lines = new Map<string, Line>();
    known.set(owner, lines);
    const { service, location, name } = owner;
    for (const [at, text] of (service.volumes_from ?? []).entries()) {
      const [from = '', mode] = lenderOf(text);
      const other = byName.get(from);
      if (other === undefined)
        location.at('volumes_from', at).refuse('volumes_from must refer to a service in this file.');
      for (const [path, line] of other === undefined ? [] : linesOf(other))
        lines.set(path, mode === 'ro' ? { ...line, mount: { ...line.mount, read_only: true } } : line);
    }
    for (const [at, mount] of (service.volumes ?? []).entries())
      lines.set(cleanPath(mount.target), {
        owner,
        mount,
        location: location.at('volumes', at),
        isLent: lent.has(name),
      });
    return lines;
  };
}
