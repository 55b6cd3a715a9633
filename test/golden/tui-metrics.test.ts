/** Golden screens of the metric history charts. After a change, run `npm run golden -- -u` and review the diff. */

import { expect, test } from 'vitest';
import type { Data, Page, Want } from '../../src/tui/core/page.ts';
import type { PageFactories } from '../../src/tui/core/pages.ts';
import { frameText } from '../../src/tui/core/screen/frame.ts';
import { asciiGlyphs, unicodeGlyphs } from '../../src/tui/core/screen/theme.ts';
import { roleTheme, screenText } from '../kit/tui/screen-text.ts';
import { driveTui } from '../kit/tui/tui-app.ts';
import { clusterNow, clusterRows } from '../kit/tui/tui-cluster.ts';
import { metricData } from '../kit/tui/tui-metrics.ts';

interface Fixture {
  readonly home?: (pages: PageFactories) => Page;
  readonly data?: (want: Want) => readonly Data[];
  readonly size?: { readonly columns: number; readonly rows: number };
}

function open(keys: string, fixture: Fixture = {}) {
  const app = driveTui({
    size: { columns: 80, rows: 24 },
    now: clusterNow,
    rows: (kind) => clusterRows('healthy')[kind],
    home: (pages) => pages.list({ kind: 'lrps' }),
    data: (want) => metricData(want),
    ...fixture,
  });
  app.send({
    kind: 'connection',
    connection: { server: 'h1', since: clusterNow, reason: '', state: 'connected' },
  });
  for (const key of keys.split(' ').filter(Boolean)) app.press(key);
  return { app, screen: frameText(app.draw()) };
}

test.each<[string, string, Fixture, typeof asciiGlyphs]>([
  ['lrp-80x24', 'm', {}, unicodeGlyphs],
  ['cell-day-80x24', '2 m tab pageup', {}, asciiGlyphs],
  [
    'route-month-132x43',
    'tab tab',
    { home: (pages) => pages.metrics({ kind: 'route', name: 'a.test' }), size: { columns: 132, rows: 43 } },
    unicodeGlyphs,
  ],
])('%s', async (name, keys, fixture, glyphs) => {
  const theme = roleTheme(glyphs);
  await expect(screenText(open(keys, fixture).app.draw(theme), theme)).toMatchFileSnapshot(
    `screens/metrics-${name}.txt`,
  );
});

test('the cursor shows the values of a step, or a dash if there is no sample', () => {
  const { screen } = open('m g pagedown pagedown pagedown');
  expect(screen).toMatch(
    /CPU, all instances 90%[^]*memory, largest instance 508M of 512M[^]*auth\/0 crashed/,
  );
  expect(open('m G pageup left left left').screen).toContain('CPU, all instances - ');
});

test("a task's metrics exclude instances of an LRP with the same name", () => {
  const { screen } = open('', { home: (pages) => pages.metrics({ kind: 'task', name: 'auth' }) });
  expect(screen).toMatch(
    /No metrics found for auth in the last hour\.\s+host-e is running an older Skep version/,
  );
});
