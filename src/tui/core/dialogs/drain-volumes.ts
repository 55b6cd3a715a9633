/** Describes what a drain does with the host's volumes. */

import type { Plan } from '../../../api/status/plan-shapes.ts';
import { sizeText } from '../../../wording/volumes/volume-text.ts';
import { type Line, say } from './plan-lines.ts';

export const movable = (plan: Plan | undefined) =>
  (plan?.volumes ?? []).flatMap(({ to, ...rest }) => (to === undefined ? [] : [{ to, ...rest }]));

export function volumeLines(plan: Plan | undefined, isMoved: boolean): readonly Line[] {
  const lines = (plan?.volumes ?? []).map(({ volume, from, to, bytes }): Line => {
    const name = `volume ${volume}${bytes === undefined ? '' : ` (${sizeText(bytes)})`}`;
    if (to === undefined) return { text: `${name} stays on ${from}: no other suitable host`, role: 'bad' };
    return isMoved
      ? { text: `${name} moves to ${to} first`, role: 'text' }
      : { text: `${name} stays on ${from}`, role: 'bad' };
  });
  return [...lines, ...say(isMoved ? 'Instances using these volumes are down during the final sync' : '')];
}
