/** The list of secrets and files, and the versions of one. Neither has a value. */

import type { RouteOutput } from '../../../api/endpoints.ts';
import type { SecretView } from '../../../api/secrets/secret-routes.ts';
import { behindLines, usersOfVersion, userText, versionText } from '../../../api/secrets/secret-text.ts';
import { personOf } from '../../../api/status/event-text.ts';
import type { Severity } from '../../../api/views/view-columns.ts';
import type { ViewRow } from '../../../api/views/view-shapes.ts';
import { type SecretId, secretText } from '../../../model/secret-use.ts';
import { type ActionId, moving } from '../actions.ts';
import type { Command } from '../app/command-settings.ts';
import { type DrawContext, type Effect, type Page, type PageEvent, poll } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';
import { clip } from '../screen/text.ts';
import { problemText } from '../subject.ts';
import { visibleRows } from '../table.ts';
import {
  drawLocal,
  type LocalTable,
  localColumn,
  localCursor,
  localMoved,
  localPlace,
  localTable,
  withFilter,
  withRows,
} from '../table-local.ts';
import { waitingText } from '../waiting.ts';
import { secretEffect } from './secret-effects.ts';

interface State {
  /** The page lists its versions. Undefined: it lists all secrets and files. */
  readonly of: SecretId | undefined;
  readonly table: LocalTable;
  /** Undefined before the first answer. */
  readonly secrets: readonly SecretView[] | undefined;
  /** Why the list may be old; '' when it is current. */
  readonly problem: string;
}

const shared = [
  localColumn('at', 'AGE', 2, [4, 5], 'age'),
  localColumn('by', 'WHO', 3, [5, 20]),
  localColumn('users', 'USED BY', 1, [24, 200]),
];
const listColumns = [
  localColumn('name', 'NAME', 1, [10, 60]),
  localColumn('kind', 'KIND', 1, [6, 6]),
  localColumn('version', 'VERSION', 1, [7, 9], 'count'),
  ...shared,
];
const versionColumns = [localColumn('version', 'VERSION', 1, [7, 24]), ...shared];

/** Below the table: why an LRP keeps an old version, and what helps. */
const noteRows = 2;
const wants = [poll('secrets', 'listSecrets', { query: {} }, 2_000)];

export const secretsCommand: Command = {
  names: ['secrets', 'files', 'secret ls', 'file ls'],
  takes: '',
  help: 'Secrets and files: their versions, and who uses them',
  run: () => [{ do: 'open', page: secretsPage() }],
};

export const secretsPage = (of?: SecretId): Page =>
  pageOf({ of, table: localTable(of ? versionColumns : listColumns), secrets: undefined, problem: '' });

function pageOf(state: State): Page {
  const { of, table, secrets = [] } = state;
  const chosen = selected(state);
  const page: Page = {
    kind: 'secrets',
    crumb: of ? `${of.kind}(${of.name})` : 'secrets',
    title: of ? `versions of ${secretText(of)}` : 'secrets and files',
    filter: table.filter,
    place: ({ size }) => localPlace(table, { rows: size.rows - noteRows }),
    typing: false,
    wants,
    actions: () => [...actionsOf(state, chosen), 'escape', ...moving],
    hintWords: { enter: 'versions' },
    on(event, { size }) {
      const next = stateAfter(state, event, visibleRows(size.rows - noteRows));
      if (next !== state) return { page: pageOf(next) };
      const effect = event.kind === 'action' ? effectOf(state, chosen, event.action) : undefined;
      return { page, effects: effect && [effect] };
    },
    draw: (canvas, context) => draw(state, canvas, context),
    command: () => (of ? `skep ${of.kind} history ${of.name}` : `skep ${chosen?.kind ?? 'secret'} ls`),
    lines: () =>
      table.rows.map(({ values }) =>
        table.columns
          .map(({ id }) => (id === 'at' ? new Date(Number(values[id])).toISOString() : values[id]))
          .join('  '),
      ),
    names: () => secrets.map(({ name }) => name),
  };
  return page;
}

function selected({ of, table, secrets }: State): SecretView | undefined {
  const row = localCursor(table);
  return row && secrets?.find((secret) => secretText(secret) === (of ? secretText(of) : row.key));
}

function actionsOf({ of }: State, chosen: SecretView | undefined): ActionId[] {
  if (chosen === undefined) return ['newSecret'];
  const show: ActionId[] = chosen.kind === 'file' ? ['showFile'] : [];
  return of
    ? ['returnSecret', 'setSecret', ...show]
    : ['enter', 'setSecret', 'newSecret', ...show, 'delete', 'copy'];
}

function stateAfter(state: State, event: PageEvent, visible: number): State {
  const { table, of } = state;
  if (event.kind === 'filter') return { ...state, table: withFilter(table, event.text, visible) };
  if (event.kind === 'action') {
    const isCleared = event.action === 'escape' && table.filter !== '';
    const next = isCleared ? withFilter(table, '', visible) : localMoved(table, event.action, visible);
    return next === table ? state : { ...state, table: next };
  }
  if (event.kind !== 'data') return state;
  if (event.data.kind === 'broken') return { ...state, problem: problemText(event.data.error) };
  if (event.data.kind !== 'answer') return state;
  const { rows: secrets } = event.data.value as RouteOutput<'listSecrets'>;
  const rows = of
    ? secrets.filter((secret) => secretText(secret) === secretText(of)).flatMap(versionRows)
    : secrets.toSorted((a, b) => Number(isBehind(b)) - Number(isBehind(a))).map(listRow);
  return { of, secrets, table: withRows(table, rows, visible), problem: '' };
}

const isBehind = ({ users }: SecretView): boolean => users.some(({ state }) => state === 'behind');
const severityOf = ({ values }: ViewRow): Severity | undefined =>
  values['behind'] === 1 ? 'warn' : undefined;

function listRow(secret: SecretView): ViewRow {
  const { kind, name } = secret;
  const [{ number: version, at, by }] = secret.versions;
  const users = secret.users.map(userText).join(', ');
  return {
    key: secretText(secret),
    values: { name, kind, version, at, by: personOf(by), users, behind: Number(isBehind(secret)) },
  };
}

const versionRows = (secret: SecretView): ViewRow[] =>
  secret.versions.map((one) => ({
    key: `${one.number}`,
    values: {
      version: versionText(one),
      at: one.at,
      by: personOf(one.by),
      users: usersOfVersion(secret, one.number).join(', '),
    },
  }));

function effectOf(
  { of, table }: State,
  chosen: SecretView | undefined,
  action: ActionId,
): Effect | undefined {
  if (action === 'escape') return { do: 'back' };
  if (action === 'newSecret') return { do: 'prompt', text: 'secret set ' };
  if (chosen === undefined) return undefined;
  if (action === 'enter') return { do: 'open', page: secretsPage(chosen) };
  return secretEffect(action, chosen, of ? Number(localCursor(table)?.key) : chosen.versions[0].number);
}

function draw(state: State, canvas: Canvas, context: DrawContext): void {
  const { theme, settings, now, skewMs } = context;
  const { of, table, secrets, problem } = state;
  const rows = canvas.rows - noteRows;
  const write = (y: number, text: string, role: 'dim' | 'warn' | 'bad'): void =>
    void canvas.text(1, y, clip(text, canvas.columns - 2, theme.glyphs.more), theme.attr(role));
  if (secrets === undefined)
    return write(0, problem || waitingText(context, 'the secrets'), problem ? 'bad' : 'dim');
  if (table.all.length > 0) {
    const style = { theme, now: now + skewMs, times: settings.times };
    drawLocal(canvas.within({ x: 0, y: 0, columns: canvas.columns, rows }), table, style, { severityOf });
  } else
    write(
      0,
      of ? `Somebody removed ${secretText(of)}.` : 'No secrets or files. To create one: ":secret set NAME"',
      'dim',
    );
  if (problem !== '') return write(rows + 1, `this may be old: ${problem}`, 'bad');
  const chosen = selected(state);
  const behind = chosen?.users.find((user) => user.state === 'behind');
  for (const [y, line] of (chosen && behind ? behindLines(chosen, behind) : []).entries())
    write(rows + y, line, 'warn');
}
