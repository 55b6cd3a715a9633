/** Messages that describe the data a new volume would leave behind, and the commands to resolve that. */

import { SkepError } from '../../base/core/errors.ts';
import type { Volume } from '../../model/volume.ts';
import { isSameVolume, type VolumeId, volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { usersOf } from '../../store/core/volumes.ts';
import { sizeText } from '../../wording/volumes/volume-text.ts';
import { type Found, foundLabel } from './found.ts';

/** A volume that would start empty, and the existing data that the user probably wants. */
export interface KnownDataMatch {
  readonly wanted: VolumeId;
  /** Another application's volume, or a set that exists only on a cell's disk. */
  readonly data: Volume | Found;
  /** The Docker name that both share. Absent if they have the same name in Skep, or are nested under such a volume. */
  readonly dockerName?: string | undefined;
  /** `data` previously had the requested name. */
  readonly wasRenamed?: boolean;
}

const shownMax = 20;

export const isFound = (data: KnownDataMatch['data']): data is Found => 'volumeId' in data;

export function knownText({ wanted, data, dockerName, wasRenamed }: KnownDataMatch): string {
  const start = `volume ${volumeText(wanted)} would start empty, but`;
  const alike = `has the same Docker name (${dockerName})`;
  if (!isFound(data)) {
    const amount = data.bytes === undefined ? 'data' : `${sizeText(data.bytes)} of data`;
    const kinship = wasRenamed === true ? 'previously had that name' : 'belongs to the same mount';
    const why = dockerName === undefined ? kinship : alike;
    return `${start} volume ${volumeText(data)} ${why} and contains ${amount} on ${data.home}`;
  }

  const place = `has ${foundLabel(data)} from a previous cluster in ${data.folder}`;
  return dockerName === undefined
    ? `${start} ${data.cellId} ${place}`
    : `${start} volume ${volumeText(data)} ${alike} and ${data.cellId} ${place}`;
}

/**
 * The commands that stop everything using a volume. The application's other services keep running.
 * @param to the data's destination. If it is in another application, that application replaces this one, which is taken
 * down
 */
export function stopCommands(state: ClusterState, id: VolumeId, to = id): string[] {
  const services = to.domain === id.domain ? [] : (state.applications.get(id.domain)?.value.services ?? []);
  const commands = usersOf(state, id).map(({ kind, guid, isSchedule }) => {
    if (kind === 'task') return `skep ${isSchedule ? 'schedule rm' : 'task cancel'} ${guid}`;
    return services.some((service) => service.guid === guid) ? `skep down ${id.domain}` : `skep rm ${guid}`;
  });
  return [...new Set(commands)];
}

const bringCommands = ({ wanted, data }: KnownDataMatch): string[] => [
  ...(isFound(data) ? [`skep volume use ${volumeText(data)} ${data.id}`] : []),
  ...(isSameVolume(wanted, data) ? [] : [`skep volume rename ${volumeText(data)} ${volumeText(wanted)}`]),
];

const emptyCommand = ({ wanted }: KnownDataMatch): string => `skep volume add ${volumeText(wanted)} --empty`;

/** The hint for a waiting instance, which starts automatically after either command. */
export const waysOn = (known: KnownDataMatch): string =>
  `to reuse the data: ${bringCommands(known).join(' && ')}; or to start empty: ${emptyCommand(known)}`;

/** Each command is at the end of its line, so it is easy to copy. */
export function knownRefusal(state: ClusterState, all: readonly KnownDataMatch[]): SkepError {
  const shown = all.slice(0, shownMax);
  const holders = shown.flatMap(({ data }) => (isFound(data) ? [] : data));
  const users = [...new Set(holders.flatMap((volume) => usersOf(state, volume).map(({ guid }) => guid)))];
  const bring = new Set([
    ...shown.flatMap(({ data, wanted }) => (isFound(data) ? [] : stopCommands(state, data, wanted))),
    ...shown.flatMap(bringCommands),
  ]);
  const more =
    all.length > shown.length ? [`${all.length - shown.length} more volumes have existing data`] : [];
  const hint = [
    'choose an option, then run this command again',
    `to ${users.length === 0 ? '' : `stop ${users.join(', ')} and `}reuse the data: ${[...bring].join(' && ')}`,
    `to start empty: ${shown.map(emptyCommand).join(' && ')}`,
  ];
  return new SkepError('InvalidStateTransition', [...shown.map(knownText), ...more].join('\n      '), {
    hint: hint.join('\n    '),
  });
}
