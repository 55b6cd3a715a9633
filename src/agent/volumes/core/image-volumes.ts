/** What a cell knows about the volumes that the engine makes for the `VOLUME`s of images, and what becomes of each. */
import { z } from 'zod';
import type { KeptOnCell } from '../../../api/volumes/kept-data.ts';
import { instanceName } from '../../../model/ids.ts';
import { keptDays, keptMax, writesAlone } from '../../../model/image-data.ts';
import { withSidecarName } from '../../../model/sidecar-use.ts';
import { isSameVolume, type VolumeUse, volumesOf } from '../../../model/volume-use.ts';
import type { Assigned } from '../../core/assignments.ts';
import type { Container, ContainerIdentity } from '../../core/container.ts';

const keptMs = keptDays * 86_400_000;

const joinSchema = z.object({
  volumeId: z.string(),
  /** The set that the container mounted. After a restore the data belongs to that one, and not to the one that counts. */
  setId: z.string(),
  /** The part of the set that is mounted. */
  subpath: z.string().optional(),
  /** The path from there, such as `data`. */
  below: z.string(),
});
export type Join = z.infer<typeof joinSchema>;

export const notedVolumeSchema = z.object({
  name: z.string(),
  source: z.string(),
  target: z.string(),
  /** The last container that had it. */
  kind: z.enum(['lrp', 'task']),
  guid: z.string(),
  index: z.number(),
  instanceGuid: z.string(),
  sidecar: z.string().optional(),
  definition: z.string().optional(),
  sets: z.array(z.string()),
  /** Absent: its container has not ended. */
  leftAt: z.number().optional(),
  /** Measured after its container has ended. 0: the directory is empty. */
  bytes: z.number().optional(),
  joins: joinSchema.optional(),
  /**
   * Why no container gets it again. `replaced`: its instance runs on other data. `taken`: an operator makes a volume of
   * it. `joined`: a volume holds its files, so it only waits to be deleted.
   */
  fate: z.enum(['replaced', 'taken', 'joined']).optional(),
});
export type NotedVolume = Readonly<z.infer<typeof notedVolumeSchema>>;

type User = Pick<ContainerIdentity, 'kind' | 'guid' | 'index' | 'sidecar'>;

export const userText = ({ kind, guid, index, sidecar }: User): string =>
  kind === 'lrp' ? withSidecarName(instanceName(guid, index), sidecar) : `task ${guid}`;

/** The notes on the volumes of a container. A container that has ended changes only those that are still its own. */
export function notesOf(
  { identity, state, imageVolumes = [] }: Container,
  known: ReadonlyMap<string, NotedVolume>,
  now: number,
): NotedVolume[] {
  const { kind, guid, index, instanceGuid, sidecar, definition, volumes = [] } = identity;
  const user = {
    kind,
    guid,
    index,
    instanceGuid,
    sidecar,
    definition,
    sets: volumes.map(({ setId }) => setId),
  };
  return imageVolumes.map((volume) => {
    const before = known.get(volume.name);
    if (state !== 'exited') return { ...volume, ...user, joins: before?.joins };
    if (before === undefined) return { ...volume, ...user, leftAt: now };
    return before.instanceGuid === instanceGuid ? { ...before, leftAt: before.leftAt ?? now } : before;
  });
}

/** Finds what the same instance left earlier in this directory. That must not come back when the newer data is gone. */
export const replacedBy = (note: NotedVolume, all: Iterable<NotedVolume>): NotedVolume[] =>
  [...all].filter(
    (other) =>
      note.leftAt === undefined &&
      other.leftAt !== undefined &&
      (other.fate ?? other.joins) === undefined &&
      userText(other) === userText(note) &&
      other.target === note.target &&
      other.definition === note.definition,
  );

interface Heir extends User {
  readonly instanceGuid: string;
  readonly definition: string;
  readonly sets: readonly string[];
  /** The instance has run on another cell since, so what it left here is out of date. */
  readonly hasRunElsewhere: boolean;
}

/** Chooses the data that a new container gets: for each directory, what the last container of its instance left. */
export function inheritance(all: Iterable<NotedVolume>, heir: Heir): NotedVolume[] {
  const leftAtOf = ({ leftAt }: NotedVolume) => leftAt ?? Number.MAX_VALUE;
  const newestLast = [...all]
    .filter((note) => mayInherit(heir, note))
    .sort((a, b) => leftAtOf(a) - leftAtOf(b));
  const newest = new Map(newestLast.map((note) => [note.target, note]));
  return [...newest.values()].filter(({ leftAt }) => leftAt !== undefined);
}

/** Whether the container may get this data. An update begins empty, as its plan says, unless the data joins a volume. */
function mayInherit(heir: Heir, note: NotedVolume): boolean {
  if (userText(note) !== userText(heir) || note.fate !== undefined) return false;
  if (note.joins !== undefined) return heir.sets.includes(note.joins.setId);

  const isCurrent = note.instanceGuid === heir.instanceGuid || !heir.hasRunElsewhere;
  return isCurrent && (note.definition === undefined || note.definition === heir.definition);
}

/** Whether the instance or task writes to the volume, and no other instance mounts it. All of those run on its home. */
export function isSoleUser({ lrps }: Assigned, user: User, use: VolumeUse, cellId: string): boolean {
  const mounting = [...lrps.values()].filter(({ desired, actual: { index } }) =>
    volumesOf(desired, { index, cellId }).some((other) => isSameVolume(other, use)),
  );
  if (user.kind === 'task') return mounting.length === 0 && use.mount.readOnly !== true;
  return mounting.every(
    ({ desired, actual }) =>
      actual.guid === user.guid && actual.index === user.index && writesAlone(desired, use.mount),
  );
}

function heirOf(note: User & Pick<NotedVolume, 'definition' | 'joins'>): Pick<KeptOnCell, 'heir'> {
  const { kind, guid, index, sidecar, definition, joins } = note;
  const isInherited = kind === 'lrp' && definition !== undefined && joins === undefined;
  return isInherited ? { heir: { guid, index, sidecar, definition } } : {};
}

/** Lists the data that ended containers have left, newest first, without what is empty or has joined a volume. */
export const keptOf = (all: Iterable<NotedVolume>): KeptOnCell[] =>
  [...all]
    .flatMap(({ name: id, target: path, source: folder, bytes, leftAt, fate, ...user }) =>
      leftAt === undefined || fate === 'joined' || bytes === 0
        ? []
        : {
            id,
            of: userText(user),
            path,
            folder,
            bytes,
            leftAt,
            until: leftAt + keptMs,
            ...(fate === undefined && heirOf(user)),
          },
    )
    .sort((a, b) => b.leftAt - a.leftAt);

/** Chooses the left data to delete: what has expired, and what is beyond the limit. */
export function dueForDeletion(all: Iterable<NotedVolume>, now: number): NotedVolume[] {
  const left = [...all].filter(({ leftAt }) => leftAt !== undefined);
  const expired = left.filter((note) => hasExpired(note, now));
  const others = left.filter((note) => !hasExpired(note, now));
  return [...expired, ...others.sort(mostValuableFirst).slice(keptMax)];
}

/** Whether nobody needs the data: a volume holds it, it is empty, or its time is over. */
const hasExpired = ({ leftAt, fate, bytes }: NotedVolume, now: number): boolean =>
  fate === 'joined' || (bytes === 0 && fate !== 'taken') || now - (leftAt ?? now) >= keptMs;

/** Sorts the data of instances before that of tasks, and then the largest first. An unknown size counts as large. */
function mostValuableFirst(a: NotedVolume, b: NotedVolume): number {
  const size = ({ bytes }: NotedVolume) => bytes ?? Number.MAX_VALUE;
  return Number(a.kind === 'task') - Number(b.kind === 'task') || size(b) - size(a);
}
