/** Golden screens of the schedule pages. After a change, run `npm run golden -- -u` and review the diff. */

import { expect, test } from 'vitest';
import { frameText } from '../../src/tui/core/screen/frame.ts';
import { unicodeGlyphs } from '../../src/tui/core/screen/theme.ts';
import { roleTheme, screenText } from '../kit/tui/screen-text.ts';
import { driveTui } from '../kit/tui/tui-app.ts';
import { clusterNow } from '../kit/tui/tui-cluster.ts';
import { scheduleRows } from '../kit/tui/tui-schedules.ts';

function open(keys: string) {
  const app = driveTui({
    size: { columns: 80, rows: 24 },
    now: clusterNow,
    rows: () => [],
    home: (pages) => pages.list({ kind: 'lrps' }),
    data: (want) =>
      want.kind === 'poll'
        ? [{ kind: 'answer', value: want.route === 'getSchedule' ? scheduleRows[1] : { rows: scheduleRows } }]
        : [],
  });
  app.type(':schedules');
  for (const key of `enter ${keys}`.trim().split(' ')) app.press(key);
  return app;
}

test.each([
  ['schedules', ''],
  ['schedule-runs', 'enter'],
])('%s', async (name, keys) => {
  const theme = roleTheme(unicodeGlyphs);
  await expect(screenText(open(keys).draw(theme), theme)).toMatchFileSnapshot(`screens/${name}-80x24.txt`);
});

test.each([
  ['X', 'runSchedule', 'shop_db_dump'],
  ['j Z', 'pauseSchedule', 'report'],
  ['G u', 'resumeSchedule', 'sync'],
])('%s asks for confirmation, then calls %s', (keys, route, name) => {
  const changes = (typed: string) =>
    open(typed).effects.flatMap((one) =>
      'effect' in one && one.effect.do === 'call' && one.effect.changes ? one.effect : [],
    );
  expect(changes(keys)).toEqual([]);
  expect(changes(`${keys} tab enter`)).toMatchObject([{ route, input: { params: { name } } }]);
});

test.each([
  ['l', 'dump-0'],
  ['enter G l', 'dump-2'],
  ['enter j l', 'this run has no log'],
])('pressing %s shows %s', (keys, words) => {
  expect(frameText(open(keys).draw())).toContain(words);
});
