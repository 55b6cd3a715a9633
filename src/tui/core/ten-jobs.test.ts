/** Types common operator tasks byte by byte. None may take more keystrokes than in k9s, or than it does today. */
import { expect, test } from 'vitest';
import { driveTui, type TuiApp } from '../../../test/kit/tui/tui-app.ts';
import { now, viewData } from '../../../test/kit/tui/tui-data.ts';
import { detailData } from '../../../test/kit/tui/tui-details-data.ts';
import { wantsOf } from './app/app.ts';
import { focusedPane } from './consoles/workspace-model.ts';
import type { ListRequest } from './pages.ts';

interface Job {
  readonly job: string;
  /** The starting list and cursor row. */
  readonly from: ListRequest;
  readonly keys: string;
  /** The name typed to confirm a removal. Not included in the keystroke count. */
  readonly confirmation?: string;
  /** Keystrokes needed in k9s. */
  readonly k9s: number;
  /** Returns the actual and expected results. */
  readonly done: (app: TuiApp) => readonly [is: unknown, wanted: unknown];
}

const crumb = ({ model }: TuiApp) => model.stack.at(-1)?.page.crumb;
/** Counts the mutating API calls. */
const calls = ({ effects }: TuiApp) =>
  effects.filter((each) => 'effect' in each && each.effect.do === 'call' && each.effect.changes).length;
const sortedBy = ({ model }: TuiApp) =>
  wantsOf(model).flatMap(({ want }) => (want.kind === 'view' ? [want.query.sort?.column] : []));
const web: ListRequest = { kind: 'lrps', cursor: 'web' };
const instanceAt = (state: string): ListRequest => ({
  kind: 'instances',
  cursor: viewData.instances.find(({ values }) => values['state'] === state)?.key,
});

const jobs: readonly Job[] = [
  { job: 'logs', from: web, keys: 'l', k9s: 1, done: (app) => [crumb(app), 'logs(web)'] },
  {
    job: 'shell',
    from: instanceAt('RUNNING'),
    keys: '$',
    k9s: 1,
    done: ({ model }) => [focusedPane(model.workspace)?.request.kind, 'shell'],
  },
  { job: 'restart', from: web, keys: 'r\r\r', k9s: 3, done: (app) => [calls(app), 1] },
  { job: 'scale to 4', from: web, keys: 's4\r\r', k9s: 5, done: (app) => [calls(app), 1] },
  {
    job: 'remove',
    from: web,
    keys: '\x04',
    confirmation: 'web\r',
    k9s: 3,
    done: (app) => [calls(app), 1],
  },
  {
    job: "view a crashed instance's log",
    from: instanceAt('CRASHED'),
    keys: 'l',
    k9s: 1,
    done: ({ model }) => [model.stack.at(-1)?.page.kind, 'logs'],
  },
  {
    job: 'find out why a service is not running',
    from: instanceAt('UNPLACED'),
    keys: 'W',
    k9s: 2,
    done: (app) => [crumb(app)?.startsWith('why'), true],
  },
  {
    job: 'filter a list',
    from: web,
    keys: '/web\r',
    k9s: 5,
    done: ({ model }) => [model.stack.at(-1)?.page.filter, 'web'],
  },
  { job: 'sort by age', from: web, keys: 'A', k9s: 1, done: (app) => [sortedBy(app), ['since']] },
  {
    job: 'find what uses the most CPU',
    from: web,
    keys: 'C',
    k9s: 1,
    done: (app) => [sortedBy(app), ['cpu']],
  },
];

test.each(jobs)('$job', ({ from, keys, confirmation = '', k9s, done }) => {
  const app = driveTui({
    size: { columns: 120, rows: 36 },
    now,
    rows: (kind) => viewData[kind].slice(0, 400),
    home: (pages) => pages.list(from),
    data: detailData,
  });
  for (const key of keys + confirmation) app.bytes(key);
  expect(app.model.flash).toBeUndefined();
  const [is, wanted] = done(app);
  expect(is).toEqual(wanted);
  expect(keys.length).toBeLessThanOrEqual(k9s);
});
