/** The plan and the report of `skep host add --restore --drill`, for people. */

import type { RecoveryView } from '../../../../api/recovery/recovery-routes.ts';
import { formatBytes, plural, shellWord } from '../../../../base/core/text.ts';
import { spanOf } from '../../../../base/core/words.ts';
import { volumeText } from '../../../../model/volume-use.ts';
import type { RestorePlan } from './plan.ts';
import { momentText, type Outcome } from './prose.ts';
import type { Saved } from './saved.ts';

/** What the user agrees to. */
export const drillConsequenceLines = ({ drillLacks }: Saved): string[] => [
  'This is a drill. It only reads the target, and calls no host of the living cluster.',
  '  Its containers reach only each other, and publish no ports. Routes get certificates of its own CA.',
  '  It has no schedules, alerts, sinks, followed repositories, public addresses, users or backups.',
  ...drillLacks.map((text) => `  ${text}`),
  'The hosts hold your data and your secrets until you wipe them.',
];

const contextFlag = (context: string): string => `--context ${shellWord(context)}`;

/** The volumes that somebody has let begin empty. */
const emptied = ({ volumes }: Saved, view: RecoveryView): Saved['volumes'] =>
  volumes.filter((one) =>
    view.volumes.some(({ volume, beganEmpty }) => beganEmpty && volume === volumeText(one)),
  );

/** What a real restore would lack too, unless the limits of the drill are the cause. */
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
    return `Volume ${volume} has no data: ${data.lack}. To let it begin empty, type ${cancel}, and then this command again.`;
  };
  return [
    ...failures,
    ...view.volumes.filter(({ state }) => state !== 'ready').map(lackOf),
    ...emptied(saved, view).flatMap((one) =>
      'backup' in one.data ? `Volume ${volumeText(one)} began empty, and not from its backup.` : [],
    ),
    ...saved.lostImages.map((image) => `Image ${image} is in no registry and in no backup.`),
    ...saved.closedSecrets.map((name) => `The passphrase does not open ${name}.`),
    ...view.lrps.map(
      ({ guid, text }) => `${guid} does not run: ${text}. See: skep why ${guid} ${contextFlag(context)}`,
    ),
  ];
}

export interface DrillResult {
  readonly view: RecoveryView;
  readonly faults: readonly string[];
  /** Undefined: an earlier run has done a part. */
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
    'lack' in one.data ? `volume ${volumeText(one)}, which began empty: ${one.data.lack}` : [],
  );
  const section = (title: string, lines: readonly string[]): string[] =>
    lines.length === 0 ? [] : [title, ...lines.map((line) => `  ${line}`)];
  return [
    faults.length === 0 ? 'The drill has passed: all services run.' : 'The drill has failed.',
    `  Back       the store and ${backups.length} of ${plural(saved.volumes.length, 'volume')}, with ${formatBytes(bytes)}`,
    `  Would lose what was written after ${momentText(oldestAt)}, at most`,
    ...(tookMs === undefined ? [] : [`  Took       ${spanOf(tookMs)}`]),
    ...section('What is wrong:', faults),
    ...section('In no backup:', [...lacking, ...saved.uncovered]),
    ...section('Not tried:', saved.drillLacks),
    `To look at it, add ${contextFlag(context)} to a command, such as skep ps or skep exec.`,
  ];
}
