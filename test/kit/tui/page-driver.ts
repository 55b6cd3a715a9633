/** Drives one page of the terminal UI: events in, effects and the drawn screen out. For tests of src/tui/core. */

import { perform } from '../../../src/tui/core/keys.ts';
import type { DrawContext, Effect, Page, PageContext, PageEvent } from '../../../src/tui/core/page.ts';
import { pageKeys } from '../../../src/tui/core/resources/resource-keys.ts';
import { canvasOf, createFrame, frameText } from '../../../src/tui/core/screen/frame.ts';
import type { Key } from '../../../src/tui/core/screen/key.ts';
import { paletteOf } from '../../../src/tui/core/screen/palettes.ts';
import { themeOf, unicodeGlyphs } from '../../../src/tui/core/screen/theme.ts';
import { stubPages } from './stub-pages.ts';

export interface PageDriver {
  readonly page: Page;
  /** Every effect so far, oldest first. */
  readonly effects: readonly Effect[];
  /** Handles one event and returns its effects. */
  send(event: PageEvent): readonly Effect[];
  /** Presses keys by name. A single character is typed as is. */
  press(...names: string[]): readonly Effect[];
  type(text: string): void;
  /** Advances time and notifies the page, optionally with a changed context. */
  pass(ms: number, context?: Partial<PageContext>): readonly Effect[];
  screen(): string;
}

/** A key as the terminal would report it. */
export function keyOf(name: string): Key {
  const text = name === 'space' ? ' ' : name.length === 1 ? name : '';
  return { name, text, bytes: text };
}

export function drivePage(start: Page, context: Partial<PageContext> = {}): PageDriver {
  let full: PageContext = {
    now: 1_000_000,
    cluster: 'test',
    size: { columns: 80, rows: 20 },
    settings: { readOnly: false, theme: 'dark', times: 'age', wide: false },
    ...context,
  };
  let page = start;
  const effects: Effect[] = [];
  const send = (event: PageEvent): readonly Effect[] => {
    const isOfRow = event.kind === 'action' && !page.actions(full).includes(event.action);
    const does = isOfRow ? pageKeys(page, stubPages, full)[event.action] : undefined;
    const turn = does === undefined ? page.on(event, full) : { page, effects: perform(does) };
    page = turn.page;
    effects.push(...(turn.effects ?? []));
    return turn.effects ?? [];
  };
  return {
    get page() {
      return page;
    },
    effects,
    send,
    press: (...names) => names.flatMap((name) => send({ kind: 'key', key: keyOf(name) })),
    type(text) {
      for (const character of text) send({ kind: 'key', key: keyOf(character) });
    },
    pass(ms, change = {}) {
      full = { ...full, ...change, now: full.now + ms };
      return send({ kind: 'tick' });
    },
    screen() {
      const frame = createFrame(full.size.columns, full.size.rows);
      const theme = themeOf('dark', paletteOf('dark', 256), unicodeGlyphs);
      const drawing: DrawContext = { ...full, theme, skewMs: 0 };
      page.draw(canvasOf(frame), drawing);
      return frameText(frame);
    },
  };
}
