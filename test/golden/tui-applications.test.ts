/**
 * Golden screens of the application and volume pages. After a change, run `npm run golden -- -u` and review the diff.
 */
import { describe, expect, test } from 'vitest';
import type { RouteName } from '../../src/api/endpoints.ts';
import type { ErrorBody } from '../../src/base/core/errors.ts';
import { frameText } from '../../src/tui/core/screen/frame.ts';
import type { Size } from '../../src/tui/core/screen/key.ts';
import { asciiGlyphs, unicodeGlyphs } from '../../src/tui/core/screen/theme.ts';
import { undoDialog } from '../../src/tui/core/volumes/volume-dialogs.ts';
import { roleTheme, screenText } from '../kit/tui/screen-text.ts';
import { driveTui, type TuiAppOptions } from '../kit/tui/tui-app.ts';
import { applicationAnswers, applicationData } from '../kit/tui/tui-applications.ts';
import { clusterNow, clusterRows } from '../kit/tui/tui-cluster.ts';
import { planThatFits } from '../kit/tui/tui-details-data.ts';
import { updatingStatus } from '../kit/tui/tui-update.ts';

const small: Size = { columns: 80, rows: 24 };
const base = updatingStatus({ phase: 'ended' });
const items = [{ level: 'bad', text: 'volume shop/uploads can fail over', list: 'volumes' }] as const;
const verdict = { level: 'bad', items, lists: { lrps: 'bad', cells: 'bad', tasks: 'ok' } } as const;
const status = { ...base, now: clusterNow, changes: [], applications: 3, verdict };

/** @param line a command, optionally followed by `|` and the keys to press */
function open(line: string, options: Partial<TuiAppOptions> = {}, answers = applicationAnswers) {
  const rows = clusterRows('healthy');
  const app = driveTui({
    size: small,
    now: clusterNow,
    rows: (kind) => rows[kind],
    home: (pages) => pages.list({ kind: 'lrps' }),
    data: applicationData,
    ...options,
  });
  const asked = () => app.effects.flatMap((one) => ('effect' in one ? [one] : []));
  const reply = (news: { value: unknown } | { error: ErrorBody }): void => {
    const { page = '', effect } = asked().findLast((one) => 'id' in one.effect) ?? {};
    const id = effect && 'id' in effect ? effect.id : '';
    app.send('value' in news ? { kind: 'answer', page, id, ...news } : { kind: 'failed', page, id, ...news });
  };
  let answered = 0;
  const settle = (): void => {
    for (; answered < asked().length; answered += 1) {
      const one = asked()[answered];
      if (one?.effect.do === 'call' && one.effect.route in answers)
        app.send({ kind: 'answer', page: one.page, id: one.effect.id, value: answers[one.effect.route] });
    }
  };
  const press = (keys: string): void => {
    for (const key of keys.split(' ').filter(Boolean)) {
      app.press(key);
      settle();
    }
  };
  app.send({ kind: 'status', status, skewMs: 0 });
  app.feed();
  const [command = '', keys = ''] = line.split('|');
  if (command !== '') app.type(`:${command}`);
  press(`${command && 'enter'} ${keys}`);
  return {
    app,
    press,
    reply,
    screen: () => frameText(app.draw()),
    changes: () =>
      asked().flatMap(({ effect }) =>
        effect.do === 'call' && effect.changes ? [[effect.route, effect.input]] : [],
      ),
    edited: () =>
      asked()
        .flatMap(({ effect }) => (effect.do === 'edit' ? effect.text : []))
        .at(-1) ?? '',
    save(value: string | undefined): void {
      reply({ value });
      settle();
    },
  };
}

describe.each([small, { columns: 200, rows: 50 }])('at $columns by $rows', (size) => {
  test.each([
    ['apps', ''],
    ['app', 'apps shop'],
    ['app-history', 'apps shop|H'],
    ['app-plan', 'apps shop|H j B'],
    ['app-drawing', 'apps shop|x j j j'],
    ['app-drawing-30', 'apps big|x j'],
    ['app-drawing-ascii', 'apps shop|x'],
    ['volumes', 'volumes'],
    ['volume', 'volumes shop/db'],
    ['volume-takeover', 'volumes|t'],
    ['volume-restore', 'volumes shop/db|G B'],
  ])('%s', async (name, line) => {
    const theme = roleTheme(name.endsWith('ascii') ? asciiGlyphs : unicodeGlyphs);
    const text = screenText(open(line, { size }).app.draw(theme), theme);
    await expect(text).toMatchFileSnapshot(`screens/${name}-${size.columns}x${size.rows}.txt`);
  });
});

test('shows the pending commit next to the deployed one at 80 columns', () => {
  const follow = {
    name: 'shop',
    url: 'https://git.test/shop',
    branch: 'main',
    byHand: [],
    current: { commit: 'a'.repeat(40), subject: '' },
    head: { commit: 'b'.repeat(40), state: 'waiting' },
  };
  const data: typeof applicationData = (want) =>
    applicationData(want).map((one) => {
      const { rows } = (one as { value: { rows?: object[] } }).value;
      return rows ? { kind: 'answer', value: { rows: rows.map((row) => ({ ...row, follow })) } } : one;
    });
  expect(open('apps', { data }).screen()).toContain('aaaaaaa (bbbbbbb waiting)');
});

test('stays on the LRP list if there are no applications or the operator has started typing', () => {
  const start = () =>
    driveTui({ size: small, now: clusterNow, rows: () => [], home: (pages) => pages.list({ kind: 'lrps' }) });
  const [without, typing] = [start(), start()];
  without.send({ kind: 'status', status: base, skewMs: 0 });
  without.send({ kind: 'status', status, skewMs: 0 });
  typing.press(':');
  typing.send({ kind: 'status', status, skewMs: 0 });
  expect([without, typing].map(({ model }) => model.stack.map(({ page }) => page.kind))).toEqual([
    ['lrps'],
    ['lrps'],
  ]);
});

test.each(['volumes|G', 'volumes|G k', 'volumes shop/db', 'apps shop'])(
  '%s does not change from second to second',
  (line) => {
    const { app, screen } = open(line);
    const later = (ms: number): string => {
      app.send({ kind: 'tick', now: clusterNow + ms });
      return screen();
    };
    expect(later(1_000)).toBe(later(9_000));
  },
);

const db = { domain: 'shop', name: 'db' };
const uploads = { domain: 'shop', name: 'uploads' };
const typed = (text: string): string => `${text.split('').join(' ')} enter`;

test.each<[string, RouteName, object]>([
  ['volumes|t tab enter', 'takeOverVolume', { params: uploads, body: { copies: ['c1'] } }],
  ['volumes|B enter enter tab enter', 'restoreVolume', { params: uploads, body: { backup: '4f2a91c0' } }],
  [`volumes|. / o f f enter enter ${typed('shop/uploads')}`, 'removeStandby', { params: uploads }],
  ['volumes shop/db|ctrl-g enter enter', 'moveVolume', { params: db, body: { cell: 'host-b' } }],
  [
    'volumes shop/db|K 1 h enter enter enter',
    'setStandby',
    { params: db, body: { everyMs: 3_600_000, cell: null } },
  ],
  ['volumes shop/db|X tab enter', 'setStandby', { params: db, body: { now: true } }],
  ['volumes shop/db|b tab enter', 'startVolumeBackup', { params: db }],
  ['volumes shop/db|G B tab enter', 'restoreVolume', { params: db, body: { backup: '77b0e2d1' } }],
  [
    `volumes shop/db|j j j ctrl-d ${typed('shop/db')}`,
    'removeVolume',
    { query: { ifId: 'id-db', set: 'a1' } },
  ],
  [`volumes shop/old|ctrl-d ${typed('shop/old')}`, 'removeVolume', { query: { ifId: 'id-old' } }],
  ['volumes shop/cache|z tab enter', 'cancelVolumeJob', { params: { name: 'cache' } }],
  ['apps shop|H G B tab enter', 'applyApplication', { body: { to: 1, basis: 'seen' } }],
  [`|ctrl-d ${typed('shop')}`, 'removeApplication', { params: { name: 'shop' } }],
])(
  'the key sequence %s calls %s only after its last key, and never in read-only mode',
  (line, route, input) => {
    const ui = open(line.replace(/ enter$/, ''));
    expect(ui.changes()).toEqual([]);
    ui.press('enter');
    expect(ui.changes()).toMatchObject([[route, input]]);
    const viewer = open(line, { settings: { readOnly: true } });
    expect([viewer.changes(), viewer.app.model.messages[0]?.text]).toEqual([
      [],
      'read-only mode: nothing was changed',
    ]);
  },
);

test.each([
  ['volumes shop/db|ctrl-d', 'is in use by shop_db'],
  ['volumes shop/db|G ctrl-d', 'only removed by the retention policy'],
  ['volumes shop/db|t', "cannot fail over while the volume's host"],
  ['volumes', 'shop_search; the restore'],
  ['volumes shop/search', 'Last restore: failed 4m ago: host-a is full'],
  ['volumes|M', 'host-c is down'],
  ['volumes shop/old|b', 'skep volume backup-config shop/old --to TARGET'],
])('%s shows: %s', (line, text) => {
  expect(open(line).screen()).toContain(text);
});

test.each(['S', 'a', 'F'])(
  'denies key %s to a viewer immediately, because it needs the console role',
  (key) => {
    const ui = open(`|enter j ${key}`, { start: { roles: ['viewer'] } });
    expect(ui.screen()).toContain('permission denied for your role (viewer)');
  },
);

test('shows a viewer why the server denied the request', () => {
  const ui = open('|e', {}, {});
  ui.reply({ error: { code: 'Unauthorized', message: 'vera may only look', hint: 'ask an operator' } });
  expect(ui.screen()).toContain('vera may only look: ask an operator');
});

test('an undo shows the period of lost writes, and submits the snapshots it displayed', () => {
  const ui = open('', { home: () => undoDialog('shop_db', 2) });
  ui.press('f5');
  expect(ui.screen()).toMatch(/Writes\s+from\s+the\s+last\s+1 h will be removed/);
  ui.press('tab enter');
  expect(ui.changes()).toMatchObject([['startUndo', { body: { from: 3, to: 2, snapshots: ['s1'] } }]]);
});

describe('the edited file', () => {
  const edit = (answers = applicationAnswers) => open('|e', {}, answers);

  test('is planned and applied', () => {
    const ui = edit();
    ui.save(ui.edited().replace('web:1', 'web:2'));
    expect(ui.screen()).toMatch(/~ service web\n.*image.*web:1.*web:2/);
    ui.press('tab enter');
    const spec = { name: 'shop', services: [{ lrp: { image: 'web:2' } }] };
    expect(ui.changes()).toMatchObject([['applyApplication', { body: { spec, basis: 'seen' } }]]);
  });

  test.each([
    [`user: \${HOME}`, 'has no value here'],
    ['env_file: .env', 'env'],
    ['env_file: /etc/environment', 'local files are not available'],
    ['volumes: ["./conf:/conf:ro"]', 'local files are not available'],
    ['build: .', 'Images cannot be built'],
    ['imagee: x', 'imagee'],
  ])('reopens with the problem noted above %s', (line, problem) => {
    const ui = edit();
    ui.save(ui.edited().replace('  web:\n', `  web:\n    ${line}\n`));
    const lines = ui.edited().split('\n');
    expect(lines[lines.indexOf(`    ${line}`) - 1]).toMatch(new RegExp(`^# PROBLEM: .*${problem}`));
  });

  test('survives a rejected plan, a rejected apply, and an editor that fails or saves nothing', () => {
    const { planApplication: plan, ...answers } = applicationAnswers;
    const ui = edit(answers);
    const text = ui.edited().replace('web:1', 'web:2');
    const error = { code: 'ResourceConflict', message: 'shop has changed' } as const;
    ui.save(text);
    ui.reply({ error });
    expect(ui.screen()).toMatch(/shop has changed[^]*Your edits have been kept/);
    ui.press('enter');
    ui.save(undefined);
    ui.reply({ value: { ...(plan as object), revision: 4 } });
    expect(ui.screen()).toMatch(/revision\s+4\s+has\s+since\s+been\s+deployed/);
    ui.press('tab enter');
    ui.reply({ error });
    ui.press('enter enter');
    ui.reply({ error: { code: 'Cancelled', message: 'the editor exited with status 1' } });
    ui.press('enter');
    expect(ui.app.effects.at(-1)).toMatchObject({ effect: { do: 'edit', text } });
  });
});

describe('draining a host', () => {
  const volumes = [{ volume: 'shop/db', from: 'host-a', to: 'host-b', instances: ['shop_db/0'] }];
  const answers = { plan: { ...planThatFits, volumes } };

  test('asks the server to move the volumes first', () => {
    const ui = open('drain host-a', {}, answers);
    expect(ui.screen()).toContain('volume shop/db moves to host-b first');
    ui.press('enter enter enter enter enter');
    expect(ui.changes()).toMatchObject([
      ['drainCell', { params: { id: 'host-a' }, body: { moveVolumes: true } }],
    ]);
  });

  test('can leave the volumes where they are', () => {
    const ui = open(`drain host-a|enter enter enter ${typed('stay')} enter`, {}, answers);
    expect(ui.changes().map(([route]) => route)).toEqual(['drainCell']);
    expect(JSON.stringify(ui.changes())).not.toContain('moveVolumes');
  });
});
