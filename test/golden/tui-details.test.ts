/**
 * Golden screens of the detail pages, rendered from fixed data: pulses, cell, instance, task, tree, describe, records,
 * why and drain. After a change, run `npm run golden -- -u` and review the diff.
 */
import { describe, test } from 'vitest';
import type { Page } from '../../src/tui/core/page.ts';
import type { PageFactories } from '../../src/tui/core/pages.ts';
import type { Size } from '../../src/tui/core/screen/key.ts';
import { clusterStatus } from '../kit/tui/tui-data.ts';
import {
  type DetailApp,
  driveDetails,
  goldenScreen,
  largeScreen,
  smallScreen,
} from '../kit/tui/tui-details-app.ts';

const worker = { kind: 'lrp', guid: 'payments-worker' } as const;
const instance = (index: number) => ({ ...worker, kind: 'instance', index }) as const;

const pages: Readonly<Record<string, (pages: PageFactories) => Page>> = {
  pulses: (all) => all.pulses(),
  cell: (all) => all.cell('host-05'),
  'cell-draining': (all) => all.cell('host-08'),
  instance: (all) => all.instance(instance(0)),
  'instance-crashed': (all) => all.instance(instance(18)),
  'instance-unplaced': (all) => all.instance(instance(36)),
  'instance-unready': (all) => all.instance(instance(4)),
  task: (all) => all.task('nightly-003'),
  tree: (all) => all.tree(),
  'tree-lrp': (all) => all.tree(worker),
  'tree-cell': (all) => all.tree({ kind: 'cell', id: 'host-05' }),
  'describe-lrp': (all) => all.describe(worker),
  'describe-cell': (all) => all.describe({ kind: 'cell', id: 'host-08' }),
  'describe-instance': (all) => all.describe(instance(18)),
  yaml: (all) => all.raw(worker),
  'why-lrp': (all) => all.why(worker),
  'why-instance': (all) => all.why(instance(0)),
  'why-cell': (all) => all.why({ kind: 'cell', id: 'host-04' }),
  drain: (all) => all.drainProgress('host-08'),
  service: (all) => all.service('db', 'db:5432', 'shop'),
};
const names = Object.keys(pages);
const open = (name: string, size: Size = smallScreen): DetailApp =>
  driveDetails(pages[name] ?? ((all) => all.pulses()), size);

test.each(names)('%s', async (name) => {
  await goldenScreen(open(name), `detail-${name}`);
});

/** These pages use a different layout on large screens. */
test.each(['pulses', 'cell', 'instance'])('renders %s on a large screen', async (name) => {
  await goldenScreen(open(name, largeScreen), `detail-${name}-large`);
});

test.each(['instance', 'tree'])('renders %s in ASCII', async (name) => {
  await goldenScreen(open(name), `detail-${name}-ascii`, 'ascii');
});

describe('error states', () => {
  test('keeps the last data and shows the reason when feeds fail', async () => {
    for (const name of ['pulses', 'cell', 'instance', 'describe-lrp', 'tree']) {
      const app = open(name);
      app.breakFeeds('no server answers');
      await goldenScreen(app, `detail-${name}-broken`);
    }
  });
  test('renders the loading state before any data arrives', async () => {
    for (const name of ['pulses', 'cell', 'instance', 'tree']) {
      const app = driveDetails(pages[name] ?? ((all) => all.pulses()), smallScreen, { silent: true });
      await goldenScreen(app, `detail-${name}-asking`);
    }
  });
  test('renders a healthy cluster and a cluster without a leader', async () => {
    const calm = open('pulses');
    const servers = clusterStatus.servers.map((server) => ({ ...server, health: 'follower' as const }));
    calm.status({ ...clusterStatus, problems: [], servers });
    await goldenScreen(calm, 'detail-pulses-calm');
    const { leader: _gone, ...leaderless } = clusterStatus;
    const { verdict } = clusterStatus;
    const items = [{ level: 'bad', text: 'no leader' } as const, ...verdict.items];
    calm.status({
      ...leaderless,
      verdict: { ...verdict, items },
      problems: Array.from({ length: 30 }, (_, i) => `cell host-${i} is lost`),
    });
    await goldenScreen(calm, 'detail-pulses-storm');
  });
});

describe('keyboard input', () => {
  test('offers a host shell where available, and otherwise explains why not', async () => {
    const lets = driveDetails((all) => all.cell('host-12'), largeScreen);
    await goldenScreen(lets, 'detail-cell-host-shell');
    const refuses = open('cell', largeScreen);
    refuses.press('$');
    await goldenScreen(refuses, 'detail-cell-no-host-shell');
  });
  test('expands a tree branch', async () => {
    const app = open('tree');
    app.press('down', 'down', 'right', 'down', 'down');
    await goldenScreen(app, 'detail-tree-unfolded');
  });
  test('searches and then filters a text page', async () => {
    const app = open('describe-lrp');
    app.press('/');
    app.type('instances');
    app.press('enter');
    await goldenScreen(app, 'detail-text-search');
    app.press('tab');
    await goldenScreen(app, 'detail-text-filter');
  });
  test('scrolls an instance page to its history', async () => {
    const app = open('instance-crashed');
    app.press('G');
    await goldenScreen(app, 'detail-instance-end');
  });
  test('shows records as JSON', async () => {
    const app = open('yaml');
    app.press('y');
    await goldenScreen(app, 'detail-json');
  });
});
