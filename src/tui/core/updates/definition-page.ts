/** Shows one definition of an LRP: what it changed, and its full content. */

import type { DefinitionView } from '../../../api/updates/rollout-routes.ts';
import type { Yaml } from '../../../client/core/edit-text.ts';
import { definedBy } from '../../../model/definition.ts';
import { shownEnv } from '../../../rules/hidden-values.ts';
import { personOf } from '../../../wording/status/event-text.ts';
import { differencesOf, differenceText } from '../../../wording/updates/definition-diff.ts';
import { gap, heading, timeText } from '../answer-lines.ts';
import type { Page } from '../page.ts';
import type { TextLine } from '../text-line.ts';
import { textPage } from '../text-page.ts';

export function definitionPage(
  guid: string,
  definition: DefinitionView,
  before: DefinitionView | undefined,
  yaml: Yaml,
): Page {
  const { number, at, by, message, failed } = definition;
  const differences = before === undefined ? [] : differencesOf(before, definition);
  const records = yaml
    .stringify({ ...definedBy(definition), env: shownEnv(definition) })
    .trimEnd()
    .split('\n');
  return textPage({
    crumb: `version(${guid} ${number})`,
    title: `version ${number} of ${guid}`,
    wants: [],
    lines: (_, context) => [
      { key: 'created', text: `${timeText(at, context)}${by === '' ? '' : ` by ${personOf(by)}`}` },
      ...(message === '' ? [] : [{ key: 'message', text: message }]),
      ...(failed === undefined ? [] : [{ key: 'failed', text: failed.text, role: 'bad' as const }]),
      ...(before === undefined ? [] : [gap, heading(`Changed since version ${before.number}`)]),
      ...differences.map((each): TextLine => ({ text: differenceText(each) })),
      gap,
      heading('Full configuration'),
      ...records.map((text): TextLine => ({ text })),
    ],
    command: () =>
      before === undefined ? `skep history ${guid}` : `skep diff ${guid} ${before.number} ${number}`,
  });
}
