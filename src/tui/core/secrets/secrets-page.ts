/** Lists secrets and files, or the versions of one. Values are never shown. */

import type { RouteOutput } from '../../../api/endpoints.ts';
import type { SecretView } from '../../../api/secrets/secret-routes.ts';
import { type SecretId, secretText } from '../../../model/secret-use.ts';
import {
  outdatedLines,
  usersOfVersion,
  usersText,
  versionText,
} from '../../../wording/secrets/secret-text.ts';
import { personOf } from '../../../wording/status/event-text.ts';
import type { Command } from '../command.ts';
import { opens, prompts } from '../keys.ts';
import { brokenFirst } from '../lists/local-rows.ts';
import { rowsPage } from '../lists/rows-page.ts';
import { type Page, poll, type Row } from '../page.ts';
import { localColumn } from '../table.ts';
import type { TextLine } from '../text-line.ts';
import { secretKeys } from './secret-effects.ts';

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

export const secretsCommand: Command = {
  names: ['secrets', 'files', 'secret ls', 'file ls'],
  takes: '',
  help: 'Secrets and files, with their versions and usage',
  run: () => [{ do: 'open', page: secretsPage() }],
};

/** @param of the secret or file whose versions to list. If omitted, lists all secrets and files */
export const secretsPage = (of?: SecretId): Page =>
  rowsPage<RouteOutput<'listSecrets'>>({
    kind: 'secrets',
    crumb: of ? `${of.kind}(${of.name})` : 'secrets',
    title: of ? `versions of ${secretText(of)}` : 'secrets and files',
    want: poll('secrets', 'listSecrets', { query: {} }, 2_000),
    pane: { rows: 3 },
    hintWords: { enter: 'versions' },
    command: (row) =>
      of ? `skep ${of.kind} history ${of.name}` : `skep ${row?.values['kind'] ?? 'secret'} ls`,
    content: ({ rows }) => ({
      columns: of ? versionColumns : listColumns,
      rows: of
        ? rows.filter((one) => secretText(one) === secretText(of)).flatMap(versionRows)
        : rows.map(listRow).sort(brokenFirst),
      none: of
        ? `Someone removed ${secretText(of)}.`
        : 'No secrets or files. To create one: ":secret set NAME"',
      keys: { newSecret: prompts('secret set ') },
    }),
  });

/** Lists the secret's users, or explains why an LRP is on an old version and how to fix it. */
function detailsOf(secret: SecretView): TextLine[] {
  const outdated = outdatedLines(secret).map((text): TextLine => ({ text, role: 'warn' }));
  return outdated.length > 0 ? outdated : [{ text: `Used by ${usersText(secret) || 'nothing'}` }];
}

function listRow(secret: SecretView): Row {
  const { kind, name, users } = secret;
  const [{ number: version, at, by }] = secret.versions;
  return {
    key: secretText(secret),
    name,
    values: { name, kind, version, at, by: personOf(by), users: usersText(secret) },
    severity: users.some(({ state }) => state === 'behind') ? 'warn' : undefined,
    details: () => detailsOf(secret),
    keys: { enter: opens(() => secretsPage(secret)), ...secretKeys(secret, version) },
  };
}

const versionRows = (secret: SecretView): Row[] =>
  secret.versions.map((one) => ({
    key: `${one.number}`,
    values: {
      version: versionText(one),
      at: one.at,
      by: personOf(one.by),
      users: usersOfVersion(secret, one.number).join(', '),
    },
    details: () => detailsOf(secret),
    keys: { ...secretKeys(secret, one.number), delete: 'individual versions cannot be removed' },
  }));
