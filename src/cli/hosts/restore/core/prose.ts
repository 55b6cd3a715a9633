/** The plan and the report of `skep host add --restore`, for people. */
import type { RecoveryView } from '../../../../api/recovery/recovery-routes.ts';
import { formatBytes, plural, shellWord, someOf } from '../../../../base/core/text.ts';
import { spanOf } from '../../../../base/core/words.ts';
import { isBuiltName } from '../../../../model/image-name.ts';
import { volumeText } from '../../../../model/volume-use.ts';
import { type Column, renderTable } from '../../../core/table.ts';
import type { Misfit, RestorePlan, VolumePlan } from './plan.ts';
import type { Saved } from './saved.ts';

const namedMax = 20;

export const momentText = (at: number): string =>
  `${new Date(at).toISOString().slice(0, 19).replace('T', ' ')} UTC`;

export interface Part {
  readonly part: string;
  readonly at: number | undefined;
  readonly bytes: number | undefined;
  readonly hosts: readonly string[];
  /** Only of a volume that an earlier run has ordered. */
  readonly state?: Exclude<VolumePlan['state'], 'waiting'>;
}

function volumePart({ data, home, state, ...id }: VolumePlan): Part[] {
  // A person may have given it other data.
  const backup = (state === 'waiting' || state === 'restoring') && 'backup' in data ? data.backup : undefined;
  const hosts = home === undefined ? [] : [home];
  const part = { part: `volume ${volumeText(id)}`, at: backup?.at, bytes: backup?.bytes, hosts };
  if (state !== 'waiting') return [{ ...part, state }];
  return backup === undefined ? [] : [part];
}

function placeOf({ hosts, state }: Part): string {
  const names = hosts.join(', ');
  if (state === undefined) return names || 'the servers';
  if (state === 'restoring') return `${names}, which is restoring it`;
  return state === 'empty' ? 'somebody has let it begin empty' : `${names || 'a host'}, which has it already`;
}

/** What comes back. */
export function partsOf(saved: Saved, { volumes, images }: RestorePlan): Part[] {
  return [
    { part: 'store', at: saved.at, bytes: undefined, hosts: [] },
    ...volumes.flatMap(volumePart),
    ...images.map(({ image: { names, bytes }, hosts }) => ({
      part: `image ${names[0]?.replace(/@.*/, '')}`,
      at: undefined,
      bytes,
      hosts: hosts.map(({ name }) => name),
    })),
  ];
}

/** What does not come back. */
export function missingOf(saved: Saved, { volumes }: RestorePlan): string[] {
  return [
    ...volumes.flatMap(({ data, state, ...id }) =>
      state === 'waiting' && 'lack' in data
        ? `volume ${volumeText(id)}: ${data.lack}. What mounts it waits for you`
        : [],
    ),
    ...saved.lostImages.map((image) => `image ${image}: no registry and no backup has it`),
    ...saved.closedSecrets.map((name) => `${name}: no passphrase opens it`),
    ...saved.uncovered,
    'the logs, the metrics, and the settings in /etc/skep of the old hosts',
  ];
}

/** The volume backups that are newer than the ones being restored. */
export const skippedOf = ({ volumes }: RestorePlan) =>
  volumes.flatMap(({ data, ...volume }) =>
    'backup' in data && data.skipped !== undefined
      ? { volume: volumeText(volume), backups: data.skipped.map(({ id, at }) => ({ id, at })) }
      : [],
  );

function skippedLines(plan: RestorePlan): string[] {
  const lines = skippedOf(plan).map(({ volume, backups }) => {
    const names = backups.map(({ id, at }) => `${id} (${momentText(at)})`);
    return `  volume ${volume}: ${someOf(names, 3)}`;
  });
  if (lines.length === 0) return [];
  return [
    'Warning: newer backups are skipped, because of --at or to keep volumes that are mounted together consistent:',
    ...lines,
    ...(plan.move.drillOf === undefined
      ? ['Retention keeps them. To restore one later: skep volume restore VOLUME ID']
      : []),
  ];
}

function misfitText({ work, rule, oldHost }: Misfit, example: string): string {
  const way =
    oldHost === undefined ? '' : ` To let a new host take that place, add --map ${oldHost}=${example}`;
  return `Warning: ${work} needs ${rule}, which no new host meets. It will wait.${way}`;
}

/** @param example the name of a new host */
export function restoreLines(saved: Saved, plan: RestorePlan, example: string, now: number): string[] {
  const columns: Column<Part>[] = [
    { title: 'PART', cell: ({ part }) => part },
    { title: 'AGE', align: 'right', cell: ({ at }) => (at === undefined ? '-' : spanOf(now - at)) },
    { title: 'SIZE', align: 'right', cell: ({ bytes }) => (bytes === undefined ? '-' : formatBytes(bytes)) },
    { title: 'GOES TO', cell: placeOf },
  ];
  const unbound = plan.volumes.filter(
    ({ isOfHost, name, home }) => isOfHost && home && !name.endsWith(`.${home}`),
  );
  const notes = [
    ...Object.entries(plan.move.heirs).map(([old, heir]) =>
      old === heir
        ? `The new ${heir} takes the place of the old one, with its labels.`
        : `${heir} takes the place of ${old}, with its labels and in constraints.`,
    ),
    ...plan.misfits.map((misfit) => misfitText(misfit, example)),
    ...unbound.map(
      (one) =>
        `Warning: volume ${volumeText(one)} belongs to ${one.oldHome}, so nothing will mount it. To give it to a new host, add --map ${one.oldHome}=HOST`,
    ),
  ];
  const which = saved.snapshot === undefined ? 'The backup' : `Backup ${saved.snapshot}`;
  return [
    `${which} of cluster ${saved.clusterId}, made ${momentText(saved.at)}:`,
    ...renderTable(columns, partsOf(saved, plan), { headers: true, wide: false }).map((line) => `  ${line}`),
    'Missing afterwards:',
    ...missingOf(saved, plan).map((text) => `  ${text}`),
    ...skippedLines(plan),
    ...notes,
  ];
}

const oldNamesOf = ({ hosts }: Saved): string =>
  someOf(
    hosts.map(({ name }) => name),
    namedMax,
  );

/** What the user agrees to. */
export function consequenceLines(saved: Saved): string[] {
  const lines = [
    `The old hosts must be off: ${oldNamesOf(saved)}. One that still runs would keep running its services and jobs.`,
    'The new cluster refuses them until you add them. Their data stays.',
    saved.users.length > 0 &&
      `These users get their access back, also if it was revoked after the backup: ${saved.users.join(', ')}.`,
    saved.snapshot !== undefined &&
      'The new cluster becomes the owner of the target, and keeps this login for its backups.',
    saved.newer > 0 &&
      `The target has ${plural(saved.newer, 'newer backup')}. When the data is back, Skep makes a new one, which a later restore takes first. Like every backup, it may push others out.`,
  ];
  return lines.filter((line) => line !== false);
}

export interface Outcome {
  readonly view: RecoveryView;
  /** What has failed on the way, each with what to do. */
  readonly failures: readonly string[];
  /** The addresses of the new servers, and of the hosts that take clients. */
  readonly servers: readonly string[];
  readonly edge: readonly string[];
}

function volumeTasks({ volume, text }: RecoveryView['volumes'][number], plan: RestorePlan): string[] {
  const { data } = plan.volumes.find((one) => volumeText(one) === volume) ?? {};
  const name = shellWord(volume);
  const hasBackup = data !== undefined && 'backup' in data;
  return [
    `Volume ${volume} has no data: ${data !== undefined && 'lack' in data ? data.lack : text}.`,
    ...(hasBackup
      ? [
          '  to try again, type this command again',
          `  to list its other backups: skep volume backups ${name}`,
          `  to restore one of them: skep volume restore ${name} ID`,
        ]
      : [`  to fill it from an archive: skep volume import ${name} FILE`]),
    `  to let it begin empty: skep volume cancel ${name}`,
  ];
}

/** What keeps the cluster from being as it was. */
export function faultLines(saved: Saved, plan: RestorePlan, { view, failures }: Outcome): string[] {
  return [
    ...failures,
    ...view.volumes.filter(({ state }) => state !== 'ready').flatMap((one) => volumeTasks(one, plan)),
    ...saved.lostImages.map(
      (image) =>
        `Image ${image} is missing. On a machine that has ${isBuiltName(image) ? 'its files: skep up' : `it: skep image push ${shellWord(image)}`}`,
    ),
    ...saved.closedSecrets.map((name) => `Set ${name} again. To see how: skep doctor`),
    ...view.lrps
      .slice(0, namedMax)
      .map(({ guid, text }) => `${guid} does not run: ${text}. See: skep why ${guid}`),
    ...(view.lrps.length > namedMax ? ['More services do not run. See: skep status'] : []),
  ];
}

/** What only a person can do, also when all is back. */
export function choreLines(saved: Saved, plan: RestorePlan, { servers, edge }: Outcome): string[] {
  const { siteNames, publicAddresses, users, follows, snapshot } = saved;
  const lines = [
    publicAddresses.length > 0 &&
      `See that your network sends ${publicAddresses.join(', ')} to the new hosts: skep address ls`,
    siteNames.length > 0 &&
      `${publicAddresses.length > 0 ? 'Otherwise point' : 'Point'} the DNS records of ${someOf(siteNames, namedMax)} to ${someOf(edge, 5)}.`,
    plan.remapped.length > 0 &&
      `Before the next skep up, name the new hosts in the constraints of ${someOf(plan.remapped, namedMax)}.`,
    ...follows.map(
      (name) => `${name} does not follow its repository until you type: skep app resume ${name}`,
    ),
    users.length > 0 && `Other users must type: skep ctx set --address ${servers[0]}`,
    snapshot === undefined && 'Let Skep back up everything from now on: skep backup to TARGET',
    'If somebody else may have the old disks, replace the CAs: skep cert rotate-ca start',
  ];
  return lines.filter((line) => line !== false);
}
