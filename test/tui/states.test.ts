/** The CLI, the server's lists and the UI's pages report the same state for the same records. */
import { expect, test } from 'vitest';
import { cellColumns } from '../../src/cli/core/rows.ts';
import type { CellId } from '../../src/model/ids.ts';
import { awayCells } from '../../src/server/away-cells.ts';
import { cellsSource } from '../../src/server/views/cells.ts';
import type { SourceContext } from '../../src/server/views/health.ts';
import { cellView } from '../../src/server/views/rows.ts';
import type { ClusterState } from '../../src/store/core/state.ts';
import { headLines } from '../../src/tui/core/applications/application-lines.ts';
import { describePage } from '../../src/tui/core/details/describe-page.ts';
import type { PageContext } from '../../src/tui/core/page.ts';
import { buildActual, buildDesired, buildDrained, buildState, builtAt } from '../kit/builders.ts';
import { drivePage } from '../kit/tui/page-driver.ts';
import { shop } from '../kit/tui/tui-applications.ts';

const listedState = (state: ClusterState) =>
  cellsSource({ refusedHosts: () => new Map() } as unknown as SourceContext).stateOf?.(state, 'a', {});
const instance = buildActual({ state: 'RUNNING', cellId: 'a' });

test.each([
  ['is empty, before the leader records it', {}, [], 'drained'],
  ['is empty', { doneAt: builtAt }, [], 'drained'],
  ['still runs an instance', {}, [instance], 'draining'],
  ['has an instance again after it was empty', { doneAt: builtAt }, [instance], 'draining'],
])('a host with a drain that %s', (_what, drain, actual, expected) => {
  const specs = [buildDrained('a', drain)];
  const state = buildState({ cells: ['a'], desired: [buildDesired()], actual, specs });
  const view = cellView(state, 'a' as CellId);
  const page = drivePage(describePage({ kind: 'cell', id: 'a' }), { now: builtAt });
  page.send({ kind: 'data', want: 'cell', data: { kind: 'answer', value: view } });
  const column = cellColumns(builtAt).find(({ title }) => title === 'STATE');

  expect({
    cli: view && column?.cell(view),
    list: listedState(state),
    page: /state: +(\w+)/.exec(page.screen())?.[1],
  }).toEqual({ cli: expected, list: expected, page: expected });
});

test('an empty host that is drained while offline is not lost', () => {
  const state = buildState({ cells: [], specs: [buildDrained('a')] });
  expect(awayCells(state)).toMatchObject([{ cellId: 'a', drained: {} }]);
  expect(listedState(state)).toBe('drained');
});

test('the UI calls an application stopped when `skep apps` does', () => {
  const context = { now: builtAt, settings: { times: 'utc' } } as PageContext;
  const [head] = headLines({ ...shop, state: 'up', outage: undefined, isStopped: true }, context);
  expect(head?.text).toMatch(/^shop is stopped: /);
});
