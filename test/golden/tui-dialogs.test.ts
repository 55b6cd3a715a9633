/**
 * Golden screens of each dialog state, on top of the page that opens the dialog. After a change, run `npm run golden --
 * -u` and review the diff.
 */
import { describe, test } from 'vitest';
import { parse, stringify } from '../../src/cli/session/yaml.ts';
import { editedText } from '../../src/client/core/edit-text.ts';
import type { Target } from '../../src/tui/core/actions/subject.ts';
import type { Page } from '../../src/tui/core/page.ts';
import type { PageFactories } from '../../src/tui/core/pages.ts';
import type { Size } from '../../src/tui/core/screen/key.ts';
import { type DetailApp, driveDetails, goldenScreen, smallScreen } from '../kit/tui/tui-details-app.ts';
import { lrpView, planThatDoesNot, planThatFits } from '../kit/tui/tui-details-data.ts';

const web: Target = { subject: { kind: 'lrp', guid: 'web' }, values: { desired: 240, running: 238 } };
const api: Target = { subject: { kind: 'lrp', guid: 'api' }, values: { desired: 3, running: 3 } };
const host: Target = { subject: { kind: 'cell', id: 'host-08' }, values: { state: 'draining' } };
const instance: Target = { subject: { kind: 'instance', guid: 'web', index: 12 }, values: {} };
const ended: Target = { subject: { kind: 'task', guid: 'nightly-003' }, values: { state: 'FAILED' } };
const hostile: Target = {
  subject: { kind: 'lrp', guid: `evil\u001b[2J${'メ'.repeat(60)}` },
  values: { desired: 2, running: 2 },
};

/** Opens the dialog on top of the list of `kind`. */
function over(kind: 'lrps' | 'cells' | 'instances' | 'tasks', dialog: (pages: PageFactories) => Page) {
  return (size: Size = smallScreen): DetailApp => {
    const app = driveDetails((pages) => pages.list({ kind }), size);
    app.dialog(dialog);
    return app;
  };
}

const scale = over('lrps', (pages) => pages.scaleDialog([web]));
const drain = over('cells', (pages) => pages.drainDialog([host]));
const restart = over('lrps', (pages) => pages.restartDialog([web]));
const remove = over('lrps', (pages) => pages.deleteDialog([web]));

const typeCount = (app: DetailApp): void => {
  app.press('backspace', 'backspace', 'backspace');
  app.type('246');
};

describe('plans and typed confirmations', () => {
  test('shows a scaling plan that fits', async () => {
    const app = scale();
    typeCount(app);
    // The first response covers only part of the input, so the dialog requests another plan.
    app.answer('plan', planThatFits);
    app.answer('plan', planThatFits);
    await goldenScreen(app, 'dialog-scale');
  });
  test('shows a drain plan in which some instances do not fit', async () => {
    const app = drain();
    app.answer('plan', planThatDoesNot);
    await goldenScreen(app, 'dialog-drain');
  });
  test('asks for the name to confirm a removal', async () => {
    await goldenScreen(remove(), 'dialog-remove');
  });
});

describe('scale', () => {
  test('shows that the plan is loading, then that it failed', async () => {
    const app = scale();
    typeCount(app);
    await goldenScreen(app, 'dialog-scale-asking');
    app.fail('plan', 'no server leads: nothing can be planned now');
    await goldenScreen(app, 'dialog-scale-no-plan');
  });
  test('rejects an invalid number', async () => {
    const app = scale();
    app.type('x');
    await goldenScreen(app, 'dialog-scale-wrong');
  });
  test('shows progress and partial failure for several services', async () => {
    const app = over('lrps', (pages) => pages.scaleDialog([web, api, hostile], '+2'))();
    await goldenScreen(app, 'dialog-scale-many');
    app.press('enter', 'enter');
    app.answer('do0', { revision: 1 });
    await goldenScreen(app, 'dialog-scale-working');
    app.answer('do1', { revision: 1 });
    app.fail('do2', 'no server took the change');
    await goldenScreen(app, 'dialog-scale-failed');
  });
});

describe('irreversible actions', () => {
  test('focuses the button after the name is typed', async () => {
    const app = remove();
    app.type('web');
    app.press('enter');
    await goldenScreen(app, 'dialog-remove-typed');
  });
  test('renders a long name with escape sequences safely', async () => {
    const app = over('lrps', (pages) => pages.deleteDialog([hostile]))();
    await goldenScreen(app, 'dialog-remove-hostile');
  });
  test('confirms stopping a service, replacing an instance and deleting a task', async () => {
    await goldenScreen(over('lrps', (pages) => pages.stopDialog([web]))(), 'dialog-stop');
    await goldenScreen(over('instances', (pages) => pages.deleteDialog([instance]))(), 'dialog-replace');
    await goldenScreen(over('tasks', (pages) => pages.deleteDialog([ended]))(), 'dialog-task');
  });
});

describe('cells', () => {
  test('scrolls a plan that is longer than the screen', async () => {
    const app = drain();
    app.answer('plan', planThatDoesNot);
    app.press('pagedown', 'pagedown', 'down', 'down', 'down');
    await goldenScreen(app, 'dialog-drain-scrolled');
  });
  test('renders the cordon and uncordon dialogs', async () => {
    await goldenScreen(over('cells', (pages) => pages.cordonDialog([host]))(), 'dialog-cordon');
    await goldenScreen(over('cells', (pages) => pages.uncordonDialog([host]))(), 'dialog-uncordon');
  });
});

describe('restart', () => {
  test('asks for confirmation and explains the effect', async () => {
    await goldenScreen(restart(), 'dialog-restart');
  });
});

describe('edit', () => {
  test('shows the diff, or an error after two invalid edits', async () => {
    const edit = over('lrps', (pages) =>
      pages.editDialog({ ...web, subject: { kind: 'lrp', guid: 'payments-worker' } }),
    );
    const text = editedText(lrpView.desired, { parse, stringify });
    const changed = edit();
    changed.answer('edit', text.replace('instances: 40', 'instances: 42').replace('""', 'for Monday'));
    await goldenScreen(changed, 'dialog-edit');
    const broken = edit();
    broken.answer('edit', 'instances: [many');
    broken.answer('edit', 'instances: [many');
    await goldenScreen(broken, 'dialog-edit-broken');
  });
});
