/** Formats a volume's details for pages and panes. */

import type { VolumeView } from '../../../api/volumes/volume-routes.ts';
import { describeVolume } from '../../../wording/descriptions/volume.ts';
import { withLocalTimes } from '../answer-lines.ts';
import { summaryLines, timeFormatOf } from '../description-lines.ts';
import type { PageContext } from '../page.ts';
import type { TextLine } from '../text-line.ts';

export const offersTakeover = ({ problems }: VolumeView): boolean =>
  problems.some(({ canTakeOver }) => canTakeOver);

export function volumeDetails(volume: VolumeView, context: PageContext): TextLine[] {
  const problems = volume.problems.flatMap(({ severity, text, hint }): TextLine[] => [
    { text, role: severity === 'error' ? 'bad' : 'warn' },
    ...hint.split(/; (?=or )/).map((way) => ({ text: `  ${way}` })),
  ]);
  return [
    ...problems.map((line) => ({ ...line, text: withLocalTimes(line.text, context) })),
    ...summaryLines(describeVolume(volume, timeFormatOf(context)), ['Home', 'Size', 'Free', 'Mounted by']),
  ];
}
