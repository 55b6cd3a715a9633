/** Golden screens of the alerts page. After a change, run `npm run golden -- -u` and review the diff. */

import { expect, test } from 'vitest';
import { frameText } from '../../src/tui/core/screen/frame.ts';
import { unicodeGlyphs } from '../../src/tui/core/screen/theme.ts';
import { roleTheme, screenText } from '../kit/tui/screen-text.ts';
import { alertsAnswer } from '../kit/tui/tui-alerts.ts';
import { driveTui } from '../kit/tui/tui-app.ts';
import { clusterNow, clusterRows } from '../kit/tui/tui-cluster.ts';

function open(keys = '', value = alertsAnswer) {
  const app = driveTui({
    size: { columns: 80, rows: 24 },
    now: clusterNow,
    rows: (kind) => clusterRows('healthy')[kind],
    home: (pages) => pages.list({ kind: 'lrps' }),
    data: (want) => (want.kind === 'poll' && want.route === 'listAlerts' ? [{ kind: 'answer', value }] : []),
  });
  app.send({
    kind: 'connection',
    connection: { server: 'h1', since: clusterNow, reason: '', state: 'connected' },
  });
  app.type(':alerts');
  for (const key of `enter ${keys}`.trim().split(' ')) app.press(key);
  const calls = () =>
    app.effects.flatMap((one) =>
      'effect' in one && one.effect.do === 'call' ? [{ ...one.effect, page: one.page }] : [],
    );
  return { app, calls, screen: () => frameText(app.draw()) };
}

test.each([
  ['alerts', ''],
  ['alerts-mute', 'Q'],
])('%s', async (name, keys) => {
  const theme = roleTheme(unicodeGlyphs);
  await expect(screenText(open(keys).app.draw(theme), theme)).toMatchFileSnapshot(
    `screens/${name}-80x24.txt`,
  );
});

test('shows a hint when there is no alert channel', () => {
  expect(open('', { channels: [], firing: [], mutes: [] }).screen()).toContain('no alert channel');
});

test.each([
  ['Q enter enter enter', 'muteAlerts', { body: { target: 'shop_web', forMs: 3_600_000 } }],
  ['j ctrl-d right enter', 'removeAlertChannel', { params: { name: 'mail' } }],
  ['G ctrl-d right enter', 'unmuteAlerts', { query: { target: 'host-c' } }],
])('pressing %s calls %s', (keys, route, input) => {
  expect(open(keys).calls()).toMatchObject([{ route, input, changes: true }]);
});

test.each([
  [{}, 'mail accepted the test message from h1'],
  [{ failure: 'nothing listens' }, 'The test message from h1 failed: nothing listens'],
])('X tests the channel and reports the result: %j', (result, words) => {
  const { app, calls, screen } = open('j X');
  expect(calls()).toMatchObject([{ route: 'testAlertChannel', input: { params: { name: 'mail' } } }]);
  for (const { page, id } of calls())
    app.send({ kind: 'answer', page, id, value: { server: 'h1', ...result } });
  expect(screen()).toContain(words);
});

test('X also works on the alert about a channel', () => {
  const firing = alertsAnswer.firing.map((alert) => ({ ...alert, code: 'alert.channel', subject: 'mail' }));
  expect(open('X', { ...alertsAnswer, firing }).calls()).toMatchObject([
    { input: { params: { name: 'mail' } } },
  ]);
});

test('keeps a command containing a channel URL out of the history', () => {
  const { app } = open();
  app.type(':alert add https://example.com/s3cret');
  app.press('enter');
  expect(app.model.commandHistory).toEqual(['alerts']);
});
