/** A summary of a problem's cause and fixes, shown beside the pane. The `why` view has the details. */

import { atText } from '../../../api/moments.ts';
import { helpLines } from '../../../api/status/shortfall.ts';
import type { Why } from '../../../api/status/why-shapes.ts';
import { whyGroups } from '../../../wording/status/why-groups.ts';
import { type ActionId, actions } from '../actions/actions.ts';
import type { Target } from '../actions/subject.ts';
import { answerOf, gap, withLocalTimes } from '../answer-lines.ts';
import type { DrawContext } from '../page.ts';
import { keyName } from '../screen/key.ts';
import { whyWant } from '../subject-feeds.ts';
import type { TextLine } from '../text-line.ts';
import type { Part } from './part.ts';
import { textPart } from './text-part.ts';

export const reasonPart = (target: Target): Part =>
  textPart({
    wants: [whyWant(target.subject)],
    indent: 3,
    more: 'W',
    lines(facts, context) {
      const why = answerOf(facts, 'why', 'why');
      if (why === undefined) return [];
      const helps = helpsOf(why, target, context);
      return [
        title('WHY'),
        ...reasonsOf(why).map((text) => ({ text: withLocalTimes(text, context) })),
        ...(helps.length === 0 ? [] : [gap, title('POSSIBLE FIXES'), ...helps]),
      ];
    },
  });

const title = (text: string): TextLine => ({ text, role: 'header' });

/** Only the worst reasons. The others are similar, or the list above shows them. */
function reasonsOf({ instances, summary, task, outage }: Why): readonly string[] {
  if (outage !== undefined) return [outage];

  const [worst] = whyGroups(instances);
  if (worst === undefined) return [task?.summary ?? summary];
  return [`${worst.name} ${worst.first.summary}`];
}

function helpsOf(why: Why, { subject, values }: Target, context: DrawContext): readonly TextLine[] {
  if (why.shortfall !== undefined)
    return helpLines(why.shortfall).map(([change, effect]) => ({ text: `${change}: ${effect}` }));
  const hint = why.instances[0]?.hint ?? why.task?.hint;
  const hints = hint === undefined ? [] : [{ text: hint }];
  const { retryAt } = values;
  if (subject.kind !== 'lrp' || typeof retryAt !== 'number') return hints;
  const at = withLocalTimes(atText(retryAt), context);
  return [
    ...keyLine('restart', `retry now instead of ${at}`, context),
    ...keyLine('stop', 'stop it, keeping its configuration', context),
    ...hints,
  ];
}

/** Returns no line if the operator has unbound the action. */
function keyLine(action: ActionId, does: string, { keysOf }: DrawContext): readonly TextLine[] {
  const [key] = keysOf?.(action) ?? actions[action].keys;
  return key === undefined ? [] : [{ text: `${keyName(key)}  ${does}` }];
}
