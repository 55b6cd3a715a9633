/** Lists problems grouped by cause, each with its effects and a row per fix. */

import { kindOfCode } from '../../../api/status/problem-codes.ts';
import type { Problem, Status } from '../../../api/status/status-shapes.ts';
import type { Way } from '../../../base/core/advice.ts';
import { commandText, currentSpelling } from '../../../base/core/advice.ts';
import { roughSpan } from '../../../base/core/words.ts';
import { volumeIdOf } from '../../../model/volume-use.ts';
import { fixCost } from '../../../wording/status/fix-costs.ts';
import {
  groupsOfHost,
  isFailingOver,
  type ProblemGroup,
  problemGroups,
  problemKey,
} from '../../../wording/status/problem-groups.ts';
import { actions } from '../actions/actions.ts';
import { problemText, type Subject } from '../actions/subject.ts';
import { muteDialog } from '../alerts/alert-dialogs.ts';
import { withLocalTimes } from '../answer-lines.ts';
import type { Command } from '../command.ts';
import { say } from '../dialogs/plan-lines.ts';
import { commandQuestion } from '../dialogs/question.ts';
import { rowsOf } from '../facts.ts';
import { asks, copies } from '../keys.ts';
import { rowsPage } from '../lists/rows-page.ts';
import { reasonOf } from '../lists/view-state.ts';
import { type Keys, type Page, type PageContext, poll, type Row, viewWant } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import { resourceOf } from '../resource.ts';
import { localColumn } from '../table.ts';
import type { TextLine } from '../text-line.ts';
import { takeoverDialog } from '../volumes/volume-dialogs.ts';
import { waitingText } from '../waiting.ts';

const columns = [
  localColumn('what', 'PROBLEMS AND FIXES', 1, [44, 200]),
  localColumn('cost', 'COST', 1, [7, 60]),
];

/** Limits the effects so the fixes stay visible. The rest appear in the next row's details pane. */
const effectsShown = 5;

function subjectOf({ code, subject, count }: Problem): Subject | undefined {
  if (count !== undefined || subject === '') return undefined;
  if (code.startsWith('lrp.')) return { kind: 'lrp', guid: subject };
  return kindOfCode(code)?.subject?.startsWith('host')
    ? { kind: 'cell', id: subject.replace(/:.*/, '') }
    : undefined;
}

function problemRow(problem: Problem, parent: string | undefined, context: PageContext): Row {
  const { code, subject: name, short, text, hint, since, severity } = problem;
  const subject = subjectOf(problem);
  const age = since === undefined || parent ? '' : ` (${roughSpan(context.now - since)} ago)`;
  return {
    key: `${parent ?? ''}${problemKey(problem)}`,
    parent,
    values: { what: short + age, cost: '' },
    severity: severity === 'error' ? 'bad' : 'warn',
    resource: subject && resourceOf(subject, code === 'cell.lost' ? { state: 'lost' } : {}),
    details: () => [
      { text: withLocalTimes(problem.outage?.headline ?? text, context) },
      { text: `Next: ${withLocalTimes(hint, context)}` },
    ],
    keys: {
      ...(subject === undefined && {
        enter: 'select one of the fixes listed under this problem',
        copy: copies(text, 'the problem'),
      }),
      muteAlerts: asks(() => muteDialog(name || code)),
    },
  };
}

/** Builds a confirmation dialog, so a command suggested by the server never runs unreviewed. */
function planOf(way: Way, command: readonly string[], pages: PageFactories): Page {
  const [noun, verb = '', name = ''] = command;
  if (noun === 'volume' && verb === 'takeover' && command.length === 3)
    return takeoverDialog(volumeIdOf(name));
  if (noun === 'rollback' && /^\d+$/.test(name) && command.length === 3)
    return pages.rollbackDialog(verb, Number(name));

  const cost = { text: `Cost: ${fixCost(way) ?? 'unknown'}`, role: way.loses ? 'bad' : 'text' } as const;
  return commandQuestion(command, {
    title: 'Apply this fix',
    verb: 'Apply',
    ...(way.loses !== undefined && { danger: true }),
    parts: { changes: [...say(way.text), cost] },
  });
}

function wayKeys(way: Way, pages: PageFactories): Keys {
  const { command, onlyReads } = way;
  if (command === undefined) return { enter: 'manual step: see below' };
  const line = commandText(command);
  if (onlyReads && /^skep (why|host show) /.test(line))
    return { enter: () => [{ do: 'command', line }], copy: copies(line) };
  const plan = asks(() => planOf(way, currentSpelling(command), pages));
  return {
    enter: onlyReads ? plan : () => [{ do: 'action', action: 'takeWay' }],
    takeWay: plan,
    copy: copies(line),
  };
}

function groupRows(
  { cause, title, effects, severity, ways }: ProblemGroup,
  context: PageContext,
  pages: PageFactories,
): Row[] {
  const head = problemRow(
    { ...cause, severity, short: isFailingOver(cause) ? cause.short : title },
    undefined,
    context,
  );
  const parent = head.key;
  const rest = effects.slice(effectsShown);
  const more: Row = {
    key: `${parent} more`,
    parent,
    values: { what: `and ${rest.length} more`, cost: '' },
    details: () => [{ text: rest.map(({ short }) => short).join('; ') }],
  };
  const wayRows = ways.map((given, at): Row => {
    const way = { ...given, text: withLocalTimes(given.text, context) };
    const command = way.command && commandText(way.command);
    const cost = fixCost(way);
    return {
      // The text may contain a changing age, so using it as the key could move the cursor to another fix.
      key: `${parent} ${command ?? at}`,
      parent,
      values: {
        what: `${at === 0 ? 'try' : ' or'}: ${way.text}`,
        cost: cost ?? (command ? 'unknown' : 'manual step'),
        command: command ?? null,
      },
      details: () => say(way.text, cost ? `Cost: ${cost}` : '', command ?? ''),
      keys: wayKeys(way, pages),
    };
  });
  return [
    head,
    ...effects.slice(0, effectsShown).map((one) => problemRow(one, parent, context)),
    ...(rest.length > 0 ? [more] : []),
    ...wayRows,
  ];
}

const stepRoles: Readonly<Record<string, TextLine['role']>> = {
  done: 'ok',
  running: 'strong',
  blocked: 'bad',
};

/** Shows the steps of the application that is furthest behind, which leaves room for the list at 24 rows. */
function outageLines({ outage }: Problem): TextLine[] {
  if (outage === undefined) return [];

  const steps = outage.steps.filter(({ application }) => application === outage.steps[0]?.application);
  return [
    { text: outage.headline, role: 'strong' },
    ...steps.map(({ text, state }) => ({
      text: `  ${state.padEnd(8)} ${text}`,
      role: stepRoles[state] ?? 'dim',
    })),
  ];
}

const common = {
  kind: 'problems',
  pane: { rows: 5 },
  command: (row: Row | undefined) => String(row?.values['command'] ?? 'skep status'),
} as const;

const statusWant = poll('status', 'status', {}, 2_000);

export const problemsPage = (pages: PageFactories): Page =>
  rowsPage<Status>({
    ...common,
    crumb: 'problems',
    title: 'problems',
    want: statusWant,
    content: (status, context) => ({
      above: status.problemList.filter(isFailingOver).slice(0, 1).flatMap(outageLines),
      columns,
      rows: problemGroups(status.problemList).flatMap((group) => groupRows(group, context, pages)),
      none: 'No problems detected.',
    }),
  });

export const problemsCommand: Command = {
  names: ['problems'],
  takes: '',
  help: actions.problems.help,
  run: ({ pages }) => [{ do: 'open', page: problemsPage(pages) }],
};

/** @param refusal the server's error for the cell request */
const awayPage = (id: string, refusal: string, pages: PageFactories): Page =>
  rowsPage<Status>({
    ...common,
    crumb: `cell(${id})`,
    title: `host ${id}`,
    want: statusWant,
    others: () => [viewWant('row', { kind: 'cells', scope: { cell: id } }, 1)],
    content(status, context) {
      const row = rowsOf(context.facts, 'row').find(({ key }) => key === id);
      const state =
        row &&
        [`${id} is ${row.values['state']}`, reasonOf('cells', row, context.now)].filter(Boolean).join(': ');
      return {
        above: state ? [{ text: state, role: 'strong' }] : [],
        columns,
        rows: groupsOfHost(problemGroups(status.problemList), id).flatMap((group) =>
          groupRows(group, context, pages),
        ),
        none: row
          ? 'This resource is not causing any problems.'
          : 'row' in context.facts.answers
            ? refusal
            : waitingText(context, id),
        resource: resourceOf({ kind: 'cell', id }, row?.values),
      };
    },
  });

/** A host that is down cannot be queried, so its pages show the resulting problems and fixes instead. */
export function orAway(pages: PageFactories, subject: Subject, present: Page, away?: Page): Page {
  if (subject.kind !== 'cell') return present;
  const own = present.wants.filter(({ id }) => id === 'cell');
  return {
    ...(away ? { ...away, wants: [...away.wants, ...own] } : present),
    on(event, context) {
      const data = event.kind === 'data' && event.want === 'cell' ? event.data : undefined;
      if (data?.kind === 'broken' && (away || data.error.code === 'ResourceNotFound'))
        return {
          page: orAway(pages, subject, present, away ?? awayPage(subject.id, problemText(data.error), pages)),
        };
      const isAway = away !== undefined && data === undefined;
      const { page, effects } = (isAway ? away : present).on(event, context);
      return { page: isAway ? orAway(pages, subject, present, page) : orAway(pages, subject, page), effects };
    },
  };
}
