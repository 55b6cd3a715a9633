/** Formats the plan and report of `skep host add --restore --drill`. */

import type { RecoveryView } from '../../../../api/recovery/recovery-routes.ts';
import { formatBytes, plural, shellWord } from '../../../../base/core/text.ts';
import { spanOf } from '../../../../base/core/words.ts';
import { volumeText } from '../../../../model/volume-use.ts';
import type { RestorePlan } from './plan.ts';
import { momentText, type Outcome } from './prose.ts';
import type { Saved } from './saved.ts';

/** The consequences shown before confirmation. */
export const drillConsequenceLines = ({ drillLacks }: Saved): string[] => [
  'This is a restore drill. It only reads from the backup target and does not contact the live cluster.',
  "  Containers can reach only each other and publish no ports. Routes use certificates from the drill's own CA.",
  '  Schedules, alerts, log sinks, Git deployments, floating IPs, users and backups are disabled.',
  ...drillLacks.map((text) => `  ${text}`),
  'Your data and secrets remain on these hosts until you wipe them.',
];

const contextFlag = (context: string): string => `--context ${shellWord(context)}`;

/** Volumes that a user chose to start empty. */
const emptied = ({ volumes }: Saved, view: RecoveryView): Saved['volumes'] =>
  volumes.filter((one) =>
    view.volumes.some(({ volume, beganEmpty }) => beganEmpty && volume === volumeText(one)),
  );

/** Lists failures that a real restore would also hit, unless they are caused by the drill's restrictions. */
export function drillFaultLines(
  saved: Saved,
  plan: RestorePlan,
  { view, failures }: Pick<Outcome, 'view' | 'failures'>,
  context: string,
): string[] {
  const lackOf = ({ volume, text }: RecoveryView['volumes'][number]): string => {
    const { data } = plan.volumes.find((one) => volumeText(one) === volume) ?? {};
    if (data === undefined || !('lack' in data)) return `Volume ${volume} has no data: ${text}.`;
    const cancel = `skep volume cancel ${shellWord(volume)} ${contextFlag(context)}`;
    return `Volume ${volume} has no data: ${data.lack}. To start with an empty volume, run '${cancel}', then run this command again.`;
  };
  return [
    ...failures,
    ...view.volumes.filter(({ state }) => state !== 'ready').map(lackOf),
    ...emptied(saved, view).flatMap((one) =>
      'backup' in one.data
        ? `Volume ${volumeText(one)} started empty instead of being restored from its backup.`
        : [],
    ),
    ...saved.lostImages.map((image) => `Image ${image} is not in any registry or backup.`),
    ...saved.closedSecrets.map((name) => `The passphrase cannot decrypt ${name}.`),
    ...view.lrps.map(
      ({ guid, text }) => `${guid} is not running: ${text}. See: skep why ${guid} ${contextFlag(context)}`,
    ),
  ];
}

export interface DrillResult {
  readonly view: RecoveryView;
  readonly faults: readonly string[];
  /** Undefined if this run resumed an earlier one. */
  readonly tookMs: number | undefined;
  readonly context: string;
}

export function drillReportLines(saved: Saved, { view, faults, tookMs, context }: DrillResult): string[] {
  const ready = new Set(
    view.volumes.flatMap(({ state, volume, beganEmpty }) => (state === 'ready' && !beganEmpty ? volume : [])),
  );
  const backups = saved.volumes.flatMap((one) =>
    'backup' in one.data && ready.has(volumeText(one)) ? one.data.backup : [],
  );
  const bytes = backups.reduce((sum, one) => sum + one.bytes, 0);
  const oldestAt = Math.min(saved.at, ...backups.map(({ at }) => at));
  const lacking = emptied(saved, view).flatMap((one) =>
    'lack' in one.data ? `volume ${volumeText(one)}, which started empty: ${one.data.lack}` : [],
  );
  const section = (title: string, lines: readonly string[]): string[] =>
    lines.length === 0 ? [] : [title, ...lines.map((line) => `  ${line}`)];
  return [
    faults.length === 0 ? 'Restore drill passed: all services are running.' : 'Restore drill failed.',
    `  Restored   the cluster state and ${backups.length} of ${plural(saved.volumes.length, 'volume')} (${formatBytes(bytes)})`,
    `  Data loss  at most the writes after ${momentText(oldestAt)}`,
    ...(tookMs === undefined ? [] : [`  Duration   ${spanOf(tookMs)}`]),
    ...section('Problems:', faults),
    ...section('Not backed up:', [...lacking, ...saved.uncovered]),
    ...section('Not tested:', saved.drillLacks),
    `To inspect the drill, add ${contextFlag(context)} to a command such as 'skep ps' or 'skep exec'.`,
  ];
}
