/** The history of an LRP: its definitions, the newest first, and what the selected one changed. */

import type { RouteOutput } from '../../../api/endpoints.ts';
import type { DefinitionView } from '../../../api/updates/rollout-routes.ts';
import type { Severity } from '../../../api/views/view-columns.ts';
import type { ViewRow } from '../../../api/views/view-shapes.ts';
import { personOf } from '../../../wording/status/event-text.ts';
import { definitionBefore, differencesOf } from '../../../wording/updates/definition-diff.ts';
import { asks, copies, opens } from '../keys.ts';
import { rowsPage } from '../lists/rows-page.ts';
import type { Page, Row } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import { localColumn } from '../table.ts';
import type { TextLine } from '../text-line.ts';
import { undoDialog } from '../volumes/volume-dialogs.ts';
import { serviceRollbackDialog } from './quick-rollback.ts';
import { differenceLines, sidesOf, titleLine } from './side-by-side.ts';
import { definitionsWant } from './update-facts.ts';

const columns = [
  localColumn('number', 'DEF', 1, [3, 5], 'count'),
  localColumn('at', 'AGE', 2, [4, 5], 'age'),
  localColumn('by', 'WHO', 3, [5, 20]),
  localColumn('image', 'IMAGE', 1, [10, 48]),
  localColumn('state', 'STATE', 1, [7, 12]),
  localColumn('message', 'MESSAGE', 2, [10, 200]),
];

export const historyPage = (guid: string, pages: PageFactories): Page =>
  rowsPage<RouteOutput<'listDefinitions'>>({
    kind: 'history',
    crumb: `history(${guid})`,
    title: `history of ${guid}`,
    want: definitionsWant(guid),
    pane: { rows: 8 },
    hintWords: { rollback: 'roll back', enter: 'details' },
    command: `skep history ${guid}`,
    content: ({ definitions }, { size }) => ({
      columns,
      none: `${guid} has no versions.`,
      rows: definitions.map((one): Row => {
        const { number, isWanted, image } = one;
        const [row, before] = [rowOf(one), definitionBefore(definitions, number)];
        const wanted = definitions.find((each) => each.isWanted);
        const hasData = definitions.some(({ mounts = [] }) => mounts.length > 0);
        return {
          ...row,
          severity: severityOf(row),
          details: () =>
            before === undefined && wanted !== undefined && !isWanted
              ? [
                  { text: `Rolling back to version ${number} would change:` },
                  ...changesOf(wanted, one, size.columns),
                ]
              : changesOf(before, one, size.columns),
          keys: {
            rollback: isWanted
              ? asks(() => serviceRollbackDialog(guid, pages))
              : asks(() => pages.rollbackDialog(guid, number)),
            undoData: hasData ? asks(() => undoDialog(guid, number)) : `${guid} has no volumes`,
            enter: opens(() => pages.definition(guid, one, before)),
            copy: copies(image),
          },
        };
      }),
    }),
  });

function rowOf({ number, at, by, image, message, failed, isWanted, instances }: DefinitionView): ViewRow {
  const state = isWanted
    ? 'running'
    : instances > 0
      ? `${instances} running`
      : failed === undefined
        ? ''
        : 'failed';
  const said = [failed?.text ?? '', message].filter((text) => text !== '').join('; ');
  return { key: String(number), values: { number, at, by: personOf(by), image, state, message: said } };
}

/** Returns undefined for a definition with no state. */
function severityOf({ values }: ViewRow): Severity | undefined {
  const { state } = values;
  return state === 'running' ? 'ok' : state === 'failed' ? 'bad' : state === '' ? undefined : 'warn';
}

function changesOf(
  before: DefinitionView | undefined,
  after: DefinitionView,
  width: number,
): readonly TextLine[] {
  if (before === undefined) return [{ text: `No known good version before ${after.number}` }];
  const differences = differencesOf(before, after);
  if (differences.length === 0)
    return [{ text: `Version ${after.number} is identical to version ${before.number}` }];
  const sides = sidesOf(
    width,
    differences.map(({ field }) => field),
  );
  return [
    titleLine(`VERSION ${before.number}`, `VERSION ${after.number}`, sides),
    ...differenceLines(differences, sides),
  ];
}
