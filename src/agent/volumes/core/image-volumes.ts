/** Tracks the anonymous volumes that the engine creates for image `VOLUME`s, and decides what happens to each. */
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
  /** The copy that the container mounted. After a restore, the data belongs to this copy rather than the active one. */
  setId: z.string(),
  /** The mounted subdirectory of the copy. */
  subpath: z.string().optional(),
  /** The path relative to the mount, such as `data`. */
  below: z.string(),
});
export type Join = z.infer<typeof joinSchema>;

export const notedVolumeSchema = z.object({
  name: z.string(),
  source: z.string(),
  target: z.string(),
  /** The last container that used the volume. */
  kind: z.enum(['lrp', 'task']),
  guid: z.string(),
  index: z.number(),
  instanceGuid: z.string(),
  sidecar: z.string().optional(),
  definition: z.string().optional(),
  sets: z.array(z.string()),
  /** Unset until the container exits. */
  leftAt: z.number().optional(),
  /** Measured after the container exits. 0 means the directory is empty. */
  bytes: z.number().optional(),
  joins: joinSchema.optional(),
  /**
   * Why the volume will not be reused:
   * - `replaced`: its instance now uses other data.
   * - `taken`: an operator is turning it into a Skep volume.
   * - `joined`: its files were copied into a volume, and it is awaiting deletion.
   */
  fate: z.enum(['replaced', 'taken', 'joined']).optional(),
});
export type NotedVolume = Readonly<z.infer<typeof notedVolumeSchema>>;

type User = Pick<ContainerIdentity, 'kind' | 'guid' | 'index' | 'sidecar'>;

export const userText = ({ kind, guid, index, sidecar }: User): string =>
  kind === 'lrp' ? withSidecarName(instanceName(guid, index), sidecar) : `task ${guid}`;

/** Builds the records for a container's anonymous volumes. An exited container updates only those it still owns. */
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

/** Finds older data that the same instance left at this path. It must not reappear once the newer data is gone. */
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
  /** The instance has since run on another cell, so its data here is stale. */
  readonly hasRunElsewhere: boolean;
}

/** Chooses the data that a new container inherits: for each directory, what the instance's previous container left. */
export function inheritance(all: Iterable<NotedVolume>, heir: Heir): NotedVolume[] {
  const leftAtOf = ({ leftAt }: NotedVolume) => leftAt ?? Number.MAX_VALUE;
  const newestLast = [...all]
    .filter((note) => mayInherit(heir, note))
    .sort((a, b) => leftAtOf(a) - leftAtOf(b));
  const newest = new Map(newestLast.map((note) => [note.target, note]));
  return [...newest.values()].filter(({ leftAt }) => leftAt !== undefined);
}

/**
 * Whether the container may inherit this data. An update starts empty, as its plan states, unless the data is moving
 * into a volume.
 */
function mayInherit(heir: Heir, note: NotedVolume): boolean {
  if (userText(note) !== userText(heir) || note.fate !== undefined) return false;
  if (note.joins !== undefined) return heir.sets.includes(note.joins.setId);

  const isCurrent = note.instanceGuid === heir.instanceGuid || !heir.hasRunElsewhere;
  return isCurrent && (note.definition === undefined || note.definition === heir.definition);
}

/**
 * Whether the instance or task writes to the volume and no other instance mounts it. All users of a volume run on its
 * home cell.
 */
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

/** Lists the data left by exited containers, newest first. Omits data that is empty or has moved into a volume. */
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

/** Selects retained data that has expired or exceeds the limit. */
export function dueForDeletion(all: Iterable<NotedVolume>, now: number): NotedVolume[] {
  const left = [...all].filter(({ leftAt }) => leftAt !== undefined);
  const expired = left.filter((note) => hasExpired(note, now));
  const others = left.filter((note) => !hasExpired(note, now));
  return [...expired, ...others.sort(mostValuableFirst).slice(keptMax)];
}

/** Whether the data has moved into a volume, is empty, or is past its retention period. */
const hasExpired = ({ leftAt, fate, bytes }: NotedVolume, now: number): boolean =>
  fate === 'joined' || (bytes === 0 && fate !== 'taken') || now - (leftAt ?? now) >= keptMs;

/** Sorts instance data before task data, then largest first. Unknown sizes are treated as large. */
function mostValuableFirst(a: NotedVolume, b: NotedVolume): number {
  const size = ({ bytes }: NotedVolume) => bytes ?? Number.MAX_VALUE;
  return Number(a.kind === 'task') - Number(b.kind === 'task') || size(b) - size(a);
}
