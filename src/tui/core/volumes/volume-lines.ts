/** Formats a volume's details for pages and panes. */

import { mirrorText } from '../../../api/mirror/text.ts';
import { protectionText } from '../../../api/volumes/volume-copy-text.ts';
import type { VolumeView } from '../../../api/volumes/volume-routes.ts';
import { volumeFacts } from '../../../api/volumes/volume-text.ts';
import { roughSpan } from '../../../base/core/words.ts';
import { jobLabels } from '../../../model/volume-job.ts';
import { withLocalTimes } from '../details/lines.ts';
import type { PageContext } from '../page.ts';
import type { TextLine } from '../text-line.ts';

export const offersTakeover = ({ problems }: VolumeView): boolean =>
  problems.some(({ canTakeOver }) => canTakeOver);

/** Copies and backups have lines of their own, and report their failures as problems. */
export function endsOf({ ended = {} }: VolumeView) {
  const nouns: Readonly<Record<string, string>> = jobLabels;
  return Object.entries(ended)
    .filter(([kind]) => kind !== 'copy' && kind !== 'backup')
    .map(([kind, end]) => ({ ...end, kind, noun: nouns[kind] ?? kind }))
    .sort((a, b) => b.at - a.at);
}

export function volumeDetails(volume: VolumeView, context: PageContext): TextLine[] {
  const { problems, hold, mountedBy } = volume;
  const facts = [
    ...volumeFacts,
    { title: 'FAILOVER', label: 'Failover', cell: protectionText, long: protectionText },
    { title: 'POSTGRESQL', label: 'PostgreSQL', cell: mirrorText, long: mirrorText },
  ].map((fact) => ({ ...fact, text: (fact.long ?? fact.cell)(volume, context.now) }));
  const short = facts.filter(({ long }) => long === undefined).map(({ label, text }) => `${label}: ${text}`);
  const lines: TextLine[] = [
    ...problems.flatMap(({ severity, text, hint }): TextLine[] => [
      { text, role: severity === 'error' ? 'bad' : 'warn' },
      ...hint.split(/; (?=or )/).map((way) => ({ text: `  ${way}` })),
    ]),
    ...(hold
      ? [{ text: `Workloads that mount this volume are blocked: ${hold.text}`, role: 'warn' as const }]
      : []),
    { text: [...short, `Mounted by: ${mountedBy.join(', ') || 'nothing'}`].join('   ') },
    ...facts.flatMap(({ long, label, text }) => (long && text ? [{ text: `${label}: ${text}` }] : [])),
    ...endsOf(volume)
      .slice(0, 1)
      .filter(({ kind }) => kind !== 'move')
      .map(
        ({ noun, outcome, at, text }): TextLine => ({
          text: `Last ${noun}: ${outcome} ${roughSpan(context.now - at)} ago: ${text}`,
          role: outcome === 'failed' ? 'warn' : 'text',
        }),
      ),
  ];
  return lines.map((line) => ({ ...line, text: withLocalTimes(line.text, context) }));
}
