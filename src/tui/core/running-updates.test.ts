/** Tests how the header shows updates and how long it keeps their results. */
import { describe, expect, test } from 'vitest';
import { driveTui } from '../../../test/kit/tui/tui-app.ts';
import { clusterNow, clusterRows, clusterStatusOf } from '../../../test/kit/tui/tui-cluster.ts';
import { instances, updateData, updatingStatus } from '../../../test/kit/tui/tui-update.ts';
import { answerView } from '../../../test/kit/tui/view-server.ts';
import type { RolloutView } from '../../api/updates/rollout-routes.ts';
import { frameText } from './screen/frame.ts';

function open(home: 'lrps' | 'instances' = 'lrps') {
  const rows = clusterRows('healthy');
  const app = driveTui({
    size: { columns: 100, rows: 24 },
    now: clusterNow,
    rows: () => [],
    home: (pages) => pages.list({ kind: home }),
    answer: (query) => answerView(query.kind === 'instances' ? instances : rows[query.kind], query),
    data: updateData,
  });
  const tell = (change: Partial<RolloutView> = {}): void =>
    app.send({ kind: 'status', status: updatingStatus(change), skewMs: 0 });
  const calm = (): void => app.send({ kind: 'status', status: clusterStatusOf('healthy'), skewMs: 0 });
  const lines = (): readonly string[] => frameText(app.draw()).split('\n');
  return { app, tell, calm, lines, aside: () => lines()[1] ?? '' };
}

const problem = { code: 'crashed', text: 'the replacement of shop-api/3 crashed' };

describe('the header', () => {
  test.each([
    [{}, /update shop-api 3\/6$/],
    [{ phase: 'paused' }, /update shop-api paused 3\/6$/],
    [{ phase: 'canary', problem }, /update shop-api waiting 3\/6$/],
    [{ phase: 'returning', problem, done: 1 }, /shop-api rolling back 1\/6$/],
    [{ phase: 'ended', problem }, /update shop-api rolled back$/],
  ])('%j', (change, shown) => {
    const { tell, aside } = open();
    tell(change);
    expect(aside()).toMatch(shown);
  });

  test('keeps a result until its page has been opened', () => {
    const { app, tell, calm, aside } = open();
    tell({ phase: 'watching', done: 6 });
    calm();
    expect(aside()).toMatch(/update shop-api done$/);
    calm();
    expect(aside()).toMatch(/update shop-api done$/);
    app.press(':');
    app.type('updates');
    app.press('enter');
    calm();
    app.press('escape');
    expect(aside()).not.toContain('update');
    app.press(':');
    app.type('updates');
    app.press('enter');
    expect(app.model.stack.at(-1)?.page.crumb).toBe('update(shop-api)');
  });

  test("clears a result when the LRP's next update starts", () => {
    const { tell, calm, aside } = open();
    tell();
    calm();
    tell({ at: clusterNow, done: 0 });
    calm();
    tell({ at: clusterNow + 1, done: 0 });
    expect(aside()).toMatch(/update shop-api 0\/6$/);
  });
});

describe('lists during an update', () => {
  test('show the definition column only while an update is in progress', () => {
    const { tell, calm, lines } = open('instances');
    calm();
    expect(lines()[2]).not.toContain('DEF');
    tell();
    expect(lines()[2]).toMatch(/WHY +DEF/);
    expect(lines().find((line) => line.includes('shop-api/0'))).toMatch(/ 4\b/);
    expect(lines().find((line) => line.includes('shop-api/5'))).toMatch(/ 3\b/);
  });

  test('omit the definition for instances of other LRPs', () => {
    const { tell, app, lines } = open('instances');
    app.send({ kind: 'status', status: { ...updatingStatus(), changes: [] }, skewMs: 0 });
    tell();
    const [change] = updatingStatus().changes ?? [];
    if (change === undefined) throw new Error('there is no update');
    const status = { ...updatingStatus(), changes: [{ ...change, name: 'other' }] };
    app.send({ kind: 'status', status, skewMs: 0 });
    expect(lines().find((line) => line.includes('shop-api/5'))).toMatch(/71\s*(│|$)/);
  });

  test("show the progress in the LRP's row", () => {
    const { tell, lines } = open();
    tell();
    expect(lines().find((line) => line.includes('✓ shop-api '))).toContain('3 of 6 updated');
  });
});
