/** Maps Docker volumes on cells to an application's volumes. Fails if the mapping is ambiguous. */

import type { DockerVolume, Survey } from '../../api/applications/foreign-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { matchDockerVolume } from '../../model/docker-volume.ts';
import type { CellId } from '../../model/ids.ts';
import { volumeText } from '../../model/volume-use.ts';
import { sizeText } from '../volumes/volume-text.ts';

/** A volume entry in the Compose file with at least one volume that has no data yet. */
export interface Adoptable {
  readonly domain: string;
  readonly name: string;
  readonly pattern: string;
  /** `cell` for one volume per host, an instance count for one per instance, or undefined for a shared volume. */
  readonly each: 'cell' | number | undefined;
  /** The entry's volumes that already have data or are set to start empty. */
  readonly used: readonly string[];
}

export interface Choices {
  /** For each volume, the host whose Docker volume to adopt. */
  readonly adopt?: Readonly<Record<string, string>> | undefined;
  /** Entries that should start empty. */
  readonly empty?: readonly string[] | undefined;
}

export interface Adoption {
  readonly entry: string;
  /** The entry name, or a per-instance name such as `data.0` or `data.host-a`. */
  readonly name: string;
  readonly cellId: CellId;
  readonly volume: DockerVolume;
}

interface Found extends Pick<Adoption, 'cellId' | 'volume'> {
  /** The slot number in the Docker volume's name. */
  readonly slot?: number;
}

type Told = { readonly cellId: string; readonly volume: Pick<DockerVolume, 'name' | 'bytes' | 'users'> };

export const foundText = ({ cellId, volume: { name, bytes, users } }: Told): string =>
  `${name} on ${cellId} (${bytes === undefined ? 'too large to measure quickly' : sizeText(bytes)}${users[0] ? `, used by ${users[0].service ?? users[0].name}` : ''})`;

export function adoptionsOf(
  entry: Adoptable,
  survey: Survey,
  { adopt = {}, empty = [] }: Choices,
): Adoption[] {
  if (empty.includes(entry.name)) return [];
  const found = survey.cells.flatMap((cell) =>
    cell.volumes.flatMap((volume) => {
      const match = matchDockerVolume(entry.pattern, volume.name, cell);
      const isTaken = volume.set?.domain === entry.domain && entry.used.includes(volume.set.name);
      return match === undefined || isTaken ? [] : [{ ...match, cellId: cell.cellId, volume }];
    }),
  );
  const choices = new Map(Object.entries(adopt));
  const adoptions = [...Map.groupBy(found, namer(entry, found, choices))].flatMap(([name, all]) =>
    name === undefined || entry.used.includes(name)
      ? []
      : { entry: entry.name, name, ...chosen({ ...entry, name }, entry.name, all, choices.get(name)) },
  );
  refuseSilence(entry, survey, adoptions, choices);
  for (const adoption of adoptions) refuseUnfit(entry, adoption);
  return adoptions;
}

/** Returns a function that maps each Docker volume to its Skep volume name, or to undefined. */
function namer(
  { domain, name, each, used }: Adoptable,
  found: readonly Found[],
  choices: ReadonlyMap<string, string>,
): (one: Found) => string | undefined {
  if (each === undefined) return () => name;
  if (each === 'cell') return ({ cellId }) => `${name}.${cellId}`;
  if (found.some(({ slot }) => slot !== undefined))
    return ({ slot }) => (slot && `${name}.${slot - 1}`) || undefined;
  // The volumes all have the same name. Assign them by the operator's choice or the running task's slot, then fill the
  // gaps with the rest.
  const wanted = Array.from({ length: each }, (_none, index) => `${name}.${index}`);
  const free = new Set(wanted.filter((one) => !used.includes(one)));
  const names = new Map<Found, string>();
  const give = (one: Found | undefined, own: string): void => {
    if (one !== undefined && !names.has(one) && free.delete(own)) names.set(one, own);
  };
  for (const [own, cell] of choices)
    give(
      found.find(({ cellId }) => cellId === cell),
      own,
    );
  const running = found.filter(({ volume }) => volume.users.length > 0);
  for (const one of running) give(one, `${name}.${(one.volume.users[0]?.slot ?? 0) - 1}`);
  for (const rest of [running, found]) {
    const open = rest.filter((one) => !names.has(one));
    const [first] = free;
    if (first !== undefined && open.length > free.size) throw ambiguous({ domain, name: first }, name, open);
    for (const one of open) give(one, [...free][0] ?? '');
  }
  return (one) => names.get(one);
}

type Id = Pick<Adoptable, 'domain' | 'name'>;

function chosen(id: Id, entry: string, all: readonly Found[], cell: string | undefined): Found {
  const running = all.filter(({ volume }) => volume.users.length > 0);
  const [only, other] =
    cell !== undefined ? all.filter(({ cellId }) => cellId === cell) : running.length > 0 ? running : all;
  if (only !== undefined && other === undefined) return only;
  throw ambiguous(id, entry, all);
}

const ambiguous = (id: Id, entry: string, all: readonly Found[]): SkepError =>
  new SkepError(
    'InvalidStateTransition',
    `multiple Docker volumes could contain the data for ${volumeText(id)}: ${all.map(foundText).join('; ')}`,
    { hint: `choose a host with --adopt ${id.name}=HOST, or start without the data with --empty ${entry}` },
  );

/**
 * An unresponsive cell may have the data, unless a container is using the volume elsewhere or the operator has chosen a
 * host.
 */
function refuseSilence(
  { name, pattern, each, used, domain }: Adoptable,
  { silent: [silent] }: Survey,
  adoptions: readonly Adoption[],
  choices: ReadonlyMap<string, string>,
): void {
  const sure = adoptions.filter((one) => one.volume.users.length > 0 || choices.has(one.name));
  const isSure = each === 'cell' ? used.length > 0 : sure.length + used.length >= (each ?? 1);
  if (silent === undefined || isSure) return;
  throw new SkepError(
    'InvalidStateTransition',
    `host ${silent.cellId} may have Docker volume ${pattern} with the data for ${volumeText({ domain, name })}, but is not responding: ${silent.why}`,
    {
      hint: `bring the host back online, or remove it with 'skep host forget ${silent.cellId}'. If the volume is new, use --empty ${name}`,
    },
  );
}

function refuseUnfit({ domain }: Adoptable, { entry, name, cellId, volume }: Adoption): void {
  const what = `Docker volume ${volume.name} on ${cellId}`;
  const otherwise = `To start without the existing data, use --empty ${entry}`;
  if (volume.isForbidden === true)
    throw new SkepError(
      'InvalidStateTransition',
      `host ${cellId} does not allow Skep to adopt Docker volume ${volume.name}`,
      {
        hint: `ask an admin to add the volume to cell.allowAdopting in /etc/skep/agent.yaml and restart the agent. ${otherwise}`,
      },
    );
  if (!volume.isPlain)
    throw new SkepError(
      'InvalidStateTransition',
      `${what} uses a driver or driver options, so Skep cannot adopt it`,
      {
        hint: `copy the settings from 'docker volume inspect ${volume.name}' to driver and driver_opts. ${otherwise}`,
      },
    );
  if (volume.set !== undefined && (volume.set.domain !== domain || volume.set.name !== name))
    throw new SkepError(
      'ResourceExists',
      `${what} has already been adopted as volume ${volumeText(volume.set)}`,
      {
        hint: `applications cannot share a volume, so combine both applications into one Compose file. ${otherwise}`,
      },
    );
}
