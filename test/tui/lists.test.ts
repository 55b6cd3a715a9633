/** Tests the UI's lists against the real view server, so that both ends agree on query semantics. */

import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type ViewMessage, type ViewQuery, viewQuerySchema } from '../../src/api/views/view-shapes.ts';
import { SkepError } from '../../src/base/core/errors.ts';
import { silentLog } from '../../src/base/log.ts';
import type { Millis } from '../../src/model/ids.ts';
import { ViewHub } from '../../src/server/views/hub.ts';
import { windowOf } from '../../src/server/views/window.ts';
import { actualKey } from '../../src/store/core/keys.ts';
import { contextOf } from '../../src/tui/core/app/app-model.ts';
import { frameText } from '../../src/tui/core/screen/frame.ts';
import { buildActual, builtAt } from '../kit/builders.ts';
import { type StateReplica, stateReplica } from '../kit/store/state-replica.ts';
import { driveTui, type TuiApp } from '../kit/tui/tui-app.ts';
import { type VirtualClock, virtualClock } from '../kit/virtual-clock.ts';

const count = 700;
let replica: StateReplica;
let hub: ViewHub;
let clock: VirtualClock;
let app: TuiApp;

function answer(query: ViewQuery): ViewMessage {
  const checked = viewQuerySchema.parse(query);
  try {
    const lease = hub.acquire(checked, () => undefined);
    try {
      return windowOf(lease, checked, 1, replica);
    } finally {
      lease.release();
    }
  } catch (error) {
    if (!(error instanceof SkepError)) throw error;
    return { type: 'refused', seq: 1, message: error.message };
  }
}

beforeEach(() => {
  replica = stateReplica();
  replica.put({ actual: Array.from({ length: count }, (_, index) => buildActual({ index })) });
  clock = virtualClock(builtAt);
  hub = new ViewHub({ replica, clock, log: silentLog });
  app = driveTui({
    size: { columns: 100, rows: 24 },
    now: builtAt as Millis,
    rows: () => [],
    home: (pages) => pages.list({ kind: 'instances' }),
    answer,
  });
});
afterEach(() => hub.close());

const screen = (): string => frameText(app.draw());
/** The position text next to the tabs. */
const place = (): string | undefined => app.model.stack.at(-1)?.page.place?.(contextOf(app.model));
/** The row that Enter would open. */
function underCursor(): string | undefined {
  app.send({ kind: 'key', key: { name: 'Y', text: 'Y', bytes: 'Y' } });
  const last = app.effects.at(-1);
  return last !== undefined && 'effect' in last && last.effect.do === 'copy' ? last.effect.text : undefined;
}

test('scrolls row by row and jumps to the first and last page', () => {
  expect(screen()).toContain(`1-20 of ${count}`);
  expect(underCursor()).toBe('web/0');
  for (let index = 1; index < 60; index += 1) app.press('down');
  expect(underCursor()).toBe('web/59');
  app.press('G');
  expect(screen()).toContain(`681-${count} of ${count}`);
  expect(underCursor()).toBe(`web/${count - 1}`);
  app.press('g');
  expect(underCursor()).toBe('web/0');
});

test('reversing the sort order keeps the selected row', () => {
  app.press('down', 'down', 'O');
  expect(underCursor()).toBe('web/2');
  expect(screen()).toContain(`of ${count}`);
  app.press('G');
  expect(underCursor()).toBe('web/0');
});

describe('when records are removed', () => {
  const gone = (index: number): void => {
    replica.write({ [actualKey(buildActual({ index }).guid, index)]: undefined });
    // Advance time, because rows are frozen briefly after a keypress.
    app.send({ kind: 'tick', now: (builtAt + 10_000) as Millis });
    app.feed();
  };
  test('the cursor moves to the next row if its own is removed', () => {
    app.press('down', 'down', 'down');
    gone(3);
    expect(underCursor()).toBe('web/4');
  });
  test('the cursor stays on its row if earlier rows are removed', () => {
    for (let index = 0; index < 40; index += 1) app.press('down');
    gone(5);
    gone(6);
    expect(underCursor()).toBe('web/40');
  });
  test('shows an empty list once all are gone', async () => {
    for (let index = 0; index < count; index += 1) {
      replica.write({ [actualKey(buildActual({ index }).guid, index)]: undefined });
    }
    // A burst of changes is processed in slices.
    await clock.advance(1_000);
    app.feed();
    expect(screen()).toContain('no instances');
  });
});

describe('filters', () => {
  const filter = (text: string): void => {
    app.press('/');
    app.type(text);
  };
  test('apply while typing, and invalid ones are reported', () => {
    filter('web/69');
    expect(screen()).toContain('11 of 700');
    app.press('escape');
    filter('(');
    expect(place()).toContain('filter ignored');
    expect(screen()).toContain('web/3');
  });
  test('keep the cursor on its row if it matches', () => {
    for (let index = 0; index < 70; index += 1) app.press('down');
    app.press('/');
    app.send({ kind: 'paste', text: 'instance:/7' });
    app.feed();
    app.press('enter');
    expect(screen()).toContain('11 of 700');
    expect(underCursor()).toBe('web/70');
    app.press('escape');
    expect(underCursor()).toBe('web/70');
  });
});

test('every visible column is sortable', () => {
  for (let step = 0; step < 12; step += 1) {
    app.press('>');
    expect(place()).toMatch(/^1-\d+ of 700$/);
    expect(screen()).toContain(`of ${count}`);
  }
});
