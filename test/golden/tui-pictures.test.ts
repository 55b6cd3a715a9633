/**
 * Generates the screenshots in the docs from the golden screens' fixtures. After a change, run `npm run pictures` and
 * review them.
 */

import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { PaneScreen } from '../../src/tui/core/consoles/workspace.ts';
import { createFrame, type Frame } from '../../src/tui/core/screen/frame.ts';
import { paneEmulator } from '../../src/tui/terminal/emulator.ts';
import { pictureOf } from '../kit/tui/picture.ts';
import { driveTui } from '../kit/tui/tui-app.ts';
import { clusterNow, clusterRows, clusterStatusOf, type Situation } from '../kit/tui/tui-cluster.ts';
import { clusterStatus, now, viewData } from '../kit/tui/tui-data.ts';
import { openFullHost } from '../kit/tui/tui-host.ts';
import { openShop } from '../kit/tui/tui-shop.ts';
import { root } from '../repo/sources.ts';

const folder = join(root, 'docs/pictures');
const size = { columns: 100, rows: 30 };

/** The first screen. */
function cluster(situation: Situation): Frame {
  const data = clusterRows(situation);
  const app = driveTui({
    size: { columns: 100, rows: 22 },
    now: clusterNow,
    rows: (kind) => data[kind],
    home: (pages) => pages.list({ kind: 'lrps' }),
  });
  app.send({ kind: 'status', status: clusterStatusOf(situation), skewMs: 0 });
  return app.draw();
}

/** Output of the programs in the panes, rendered by the real pane emulator. */
const outputs: readonly string[] = [
  '\x1b[1;32m/ #\x1b[0m wget -qO- 127.0.0.1:8080/health\r\n{"ok":true,"queue":0}\r\n\x1b[1;32m/ #\x1b[0m ',
  '\x1b[7m  PID USER       VSZ STAT COMMAND            \x1b[0m\r\n    1 app       512m S    ./worker\r\n   17 root     1.6m S    sh\r\n   23 root     1.6m R    top\r\n',
];

async function panes(): Promise<Frame> {
  const screens = new Map<string, PaneScreen>();
  for (const [at, output] of outputs.entries()) {
    const emulator = paneEmulator(256)({
      size: { columns: 48, rows: 26 },
      convertsNewlines: false,
      onAnswer: () => undefined,
      onBell: () => undefined,
      onChange: () => undefined,
    });
    await emulator.write(new TextEncoder().encode(output));
    // Let the emulator process the write before the first draw.
    await new Promise<void>((resolve) => setTimeout(resolve));
    const state = { state: 'open', cell: `host-0${at + 3}`, message: '', rang: false } as const;
    screens.set(String(at + 1), Object.assign(emulator, state));
  }
  const app = driveTui({
    size,
    now,
    rows: (kind) => viewData[kind],
    home: (pages) => pages.list({ kind: 'instances' }),
    screens: (id) => screens.get(id),
  });
  app.send({ kind: 'status', status: clusterStatus, skewMs: 0 });
  app.press('$', 'ctrl-]', '|');
  return app.draw();
}

const pictures: Readonly<Record<string, () => Frame | Promise<Frame>>> = {
  'first-page': () => openShop({ size: { columns: 100, rows: 24 } }).app.draw(),
  trouble: () => cluster('trouble'),
  healthy: () => cluster('healthy'),
  panes,
  host() {
    const app = openFullHost({ columns: 150, rows: 35 });
    app.press('!', 'enter');
    return app.draw();
  },
};

describe('pictures', () => {
  test.each(Object.keys(pictures))('%s', async (name) => {
    const frame = await pictures[name]?.();
    await expect(pictureOf(frame ?? createFrame(1, 1))).toMatchFileSnapshot(join(folder, `${name}.svg`));
  });

  test('every picture is used in the docs, and the directory has no other files', () => {
    const texts = ['README.md', 'docs/guides/terminal-ui.md']
      .map((path) => readFileSync(join(root, path), 'utf8'))
      .join('');
    const files = Object.keys(pictures).map((name) => `${name}.svg`);
    expect(readdirSync(folder).sort()).toEqual([...files].sort());
    for (const file of files) expect(texts).toContain(`pictures/${basename(file)}`);
  });
});

test('escapes markup in the rendered text', () => {
  const frame = createFrame(4, 1);
  frame.characters.splice(0, 4, '<', '&', '>', 'x');
  expect(pictureOf(frame)).toContain('&lt;&amp;>x');
});
