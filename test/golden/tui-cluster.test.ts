/**
 * Golden screens of the first page in various cluster states. drawings/ holds the design mockups; where a line differs,
 * the test explains why. After a change, run `npm run golden -- -u` and review the diff.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { ViewQuery } from '../../src/api/views/view-shapes.ts';
import { frameText } from '../../src/tui/core/screen/frame.ts';
import type { Size } from '../../src/tui/core/screen/key.ts';
import { asciiGlyphs, unicodeGlyphs } from '../../src/tui/core/screen/theme.ts';
import { roleTheme, screenText } from '../kit/tui/screen-text.ts';
import { driveTui, type TuiApp } from '../kit/tui/tui-app.ts';
import { clusterNow, clusterStatusOf, type Situation, situations } from '../kit/tui/tui-cluster.ts';
import { clusterView, paneData } from '../kit/tui/tui-cluster-panes.ts';
import { answerView } from '../kit/tui/view-server.ts';
import { root } from '../repo/sources.ts';

const sizes: readonly Size[] = [
  { columns: 80, rows: 24 },
  { columns: 132, rows: 43 },
  { columns: 200, rows: 50 },
];
const theme = roleTheme(unicodeGlyphs);

function open(situation: Situation, size: Size = { columns: 80, rows: 24 }): TuiApp {
  const home = (pages: Parameters<Parameters<typeof driveTui>[0]['home']>[0]) => pages.list({ kind: 'lrps' });
  // The fixture has no events that the real server would filter out.
  const answer = (query: ViewQuery) =>
    answerView(clusterView(situation, query), query.kind === 'events' ? { ...query, filter: '' } : query);
  const app = driveTui({ size, now: clusterNow, rows: () => [], home, answer, data: paneData });
  app.send({ kind: 'status', status: clusterStatusOf(situation), skewMs: 0 });
  return app;
}

describe.each(sizes)('at $columns by $rows', (size) => {
  test.each(situations)('%s', async (situation) => {
    const name = `cluster-${situation}-${size.columns}x${size.rows}`;
    await expect(screenText(open(situation, size).draw(theme), theme)).toMatchFileSnapshot(
      `screens/${name}.txt`,
    );
  });
});
test('renders the host list with and without space for bars', async () => {
  for (const size of sizes.slice(0, 2)) {
    const app = open('trouble', size);
    app.press('2');
    const name = `cluster-cells-${size.columns}x${size.rows}`;
    await expect(screenText(app.draw(theme), theme)).toMatchFileSnapshot(`screens/${name}.txt`);
  }
});

test('renders each view of the pane, and follows the selected row', async () => {
  const app = open('trouble', sizes[1]);
  for (const view of ['why', 'usage', 'instances']) {
    app.press('tab');
    await expect(screenText(app.draw(theme), theme)).toMatchFileSnapshot(`screens/pane-${view}.txt`);
  }
  app.press('down', 'down', 'down', 'down');
  await expect(screenText(app.draw(theme), theme)).toMatchFileSnapshot('screens/pane-follows.txt');
});

/** Returns the 1-based numbers of the lines that differ from the mockup, ignoring trailing spaces. */
function differing(app: TuiApp, drawing: string, look = theme): readonly number[] {
  const wanted = readFileSync(join(root, `test/golden/drawings/${drawing}.txt`), 'utf8').split('\n');
  const seen = frameText(app.draw(look)).split('\n');
  return wanted.slice(0, -1).flatMap((line, at) => (line === seen[at]?.trimEnd() ? [] : [at + 1]));
}

/** Returns the numbers of the list lines that differ from the mockup, ignoring column widths. */
function differingWords(situation: Situation, size: Size, drawing: string): readonly number[] {
  const wanted = readFileSync(join(root, `test/golden/drawings/${drawing}.txt`), 'utf8').split('\n');
  const seen = frameText(open(situation, size).draw(theme)).split('\n');
  const words = (line = ''): string => (line.split('│')[0] ?? '').trim().replace(/ {2,}/g, '  ');
  return wanted.slice(0, 18).flatMap((line, at) => (words(line) === words(seen[at]) ? [] : [at + 1]));
}

describe('matches the mockups', () => {
  test('on large screens, except for two reason texts that do not vary with width', () => {
    const [, large, huge] = sizes as [Size, Size, Size];
    expect(differingWords('trouble', large, 'trouble-132x43')).toEqual([7, 8]);
    expect(differingWords('trouble', huge, 'trouble-200x50')).toEqual([7, 8]);
  });
  test('for a healthy cluster, except that the cursor starts at the top', () => {
    const [, , huge] = sizes as [Size, Size, Size];
    expect(differingWords('healthy', huge, 'healthy-200x50')).toEqual([4, 15]);
  });
  test('for an unhealthy cluster', () => {
    expect(differing(open('trouble'), 'trouble-80x24')).toEqual([]);
    expect(differing(open('trouble'), 'trouble-ascii', roleTheme(asciiGlyphs))).toEqual([]);
  });
  test('for an empty cluster, except the last line: key order and Ctrl-C are the same on every page', () => {
    expect(differing(open('empty'), 'empty-80x24')).toEqual([24]);
  });
});
