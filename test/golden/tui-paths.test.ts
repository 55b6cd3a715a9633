/** Golden screen of the network paths page. After a change, run `npm run golden -- -u` and review the diff. */

import { expect, test } from 'vitest';
import { unicodeGlyphs } from '../../src/tui/core/screen/theme.ts';
import { fixtureHosts, noAnswer, pathMap } from '../kit/mesh-paths.ts';
import { roleTheme, screenText } from '../kit/tui/screen-text.ts';
import { driveTui } from '../kit/tui/tui-app.ts';
import { clusterNow, clusterRows } from '../kit/tui/tui-cluster.ts';

test('paths', async () => {
  const paths = { 'h2 h3': { largestPacket: 1232 }, 'h2 h4': noAnswer };
  const value = { hosts: fixtureHosts, rows: pathMap({ paths }).all() };
  const app = driveTui({
    size: { columns: 80, rows: 24 },
    now: clusterNow,
    rows: (kind) => clusterRows('healthy')[kind],
    home: (pages) => pages.list({ kind: 'lrps' }),
    data: (want) => (want.kind === 'poll' && want.route === 'listPaths' ? [{ kind: 'answer', value }] : []),
  });
  app.send({
    kind: 'connection',
    connection: { server: 'h1', since: clusterNow, reason: '', state: 'connected' },
  });
  app.type(':paths');
  app.press('enter');
  const theme = roleTheme(unicodeGlyphs);
  await expect(screenText(app.draw(theme), theme)).toMatchFileSnapshot('screens/paths-80x24.txt');
});
