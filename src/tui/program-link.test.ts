/** Tests a `:` command running in a pane: its output, input and exit status. */
import { expect, test } from 'vitest';
import { PaneWorld } from '../../test/kit/tui/pane-world.ts';
import { openTab } from './core/consoles/workspace.ts';

test('runs a command in a pane, forwards input and reports completion', async () => {
  const world = new PaneWorld();
  world.workspace = openTab(world.workspace, { kind: 'command', target: 'skep version', args: ['version'] });
  world.sync();
  await world.settle();
  expect(world.text()).toMatch(/ran version at \d+x\d+/);
  world.type('abc');
  await world.settle();
  expect(world.text()).toContain('abc');
  world.type('\r');
  await world.settle();
  expect(world.screen()).toMatchObject({ state: 'ended', message: expect.stringContaining('done') });
  expect(world.cells).toEqual([]);
});
