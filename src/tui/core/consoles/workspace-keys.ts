/** The keys after the prefix in console panes, with their help texts. */

import type { ConsoleRequest } from '../page.ts';
import {
  neighbourOf,
  type PaneId,
  panesOf,
  resizeAround,
  type Side,
  type SplitDirection,
} from './workspace-layout.ts';
import {
  flashTurn,
  focusedPane,
  isReadOnly,
  type Pane,
  type PaneScreens,
  tabOf,
  typing,
  type Workspace,
  type WorkspaceTurn,
  withMode,
  withTab,
} from './workspace-model.ts';
import { closePane, openBeside, openTab } from './workspace-panes.ts';

export interface PaneCommand {
  readonly keys: readonly string[];
  readonly help: string;
  /** The key can be repeated without pressing the prefix again. */
  readonly repeats?: true;
  run(workspace: Workspace, pane: Pane, screens: PaneScreens): WorkspaceTurn;
}

const only = (workspace: Workspace): WorkspaceTurn => ({ workspace, effects: [] });

/** How far one key press moves a border, as a percentage of the split. */
const stepPercent = 5;
/** The minimum size for splitting a pane, enough for two usable panes with borders. */
const splitMin = { columns: 24, rows: 8 } as const;

export const paneCommands: readonly PaneCommand[] = [
  {
    keys: ['q'],
    help: 'return to the main view, leaving panes open',
    run: (workspace) => ({ ...only(workspace), leave: true }),
  },
  {
    keys: [':'],
    help: "enter a command for this pane's container or host",
    run: (workspace) => ({ ...only(workspace), asks: true }),
  },
  { keys: ['d'], help: 'detach; the console stays open for 10 minutes', run: detach },
  { keys: ['x'], help: 'close the console and pane after confirmation', run: askToEnd },
  {
    keys: ['|'],
    help: 'split: open another shell to the right',
    run: (w, p, s) => split(w, p, s, 'right'),
  },
  { keys: ['-'], help: 'split: open another shell below', run: (w, p, s) => split(w, p, s, 'below') },
  {
    keys: ['c'],
    help: 'open another shell in a new tab',
    run: (w, p) => only(openTab(w, fresh(p.request))),
  },
  { keys: ['o', 'tab'], help: 'next pane', run: (w) => only(nextPane(w)) },
  ...(['left', 'right', 'up', 'down'] as const).map(
    (side): PaneCommand => ({
      keys: [side],
      help: `pane ${sideWord(side)}`,
      run: (w) => only(focusTo(w, side)),
    }),
  ),
  { keys: ['n'], help: 'next tab', run: (w) => only(toTab(w, w.tab + 1)) },
  { keys: ['p'], help: 'previous tab', run: (w) => only(toTab(w, w.tab - 1)) },
  ...Array.from(
    '123456789',
    (digit): PaneCommand => ({
      keys: [digit],
      help: `tab ${digit}`,
      run: (w) =>
        Number(digit) > w.tabs.length
          ? flashTurn(w, `tab ${digit} does not exist`)
          : only(toTab(w, Number(digit) - 1)),
    }),
  ),
  { keys: ['z'], help: 'toggle zoom for this pane', run: zoom },
  resize('H', 'left'),
  resize('L', 'right'),
  resize('K', 'up'),
  resize('J', 'down'),
  { keys: ['['], help: 'scroll and search: / n N; q to quit', run: scroll },
  { keys: ['='], help: 'toggle input to all panes in the tab, with confirmation', run: typeToAll },
  {
    keys: ['r'],
    help: 'reconnect, resume paused input, or restart a closed console',
    run: (w, p) => ({ workspace: w, effects: [{ do: 'reconnect', pane: p.id }] }),
  },
  {
    keys: ['s'],
    help: "save the pane's output to a file",
    run: (w, p) => ({ workspace: w, effects: [{ do: 'savePane', pane: p.id }] }),
  },
  { keys: ['?'], help: 'show this help', run: (w) => only(withMode(w, { kind: 'help', from: 0 })) },
];

function sideWord(side: Side): string {
  return { left: 'to the left', right: 'to the right', up: 'above', down: 'below' }[side];
}

/** Copies a request for a new session, dropping its resume and watch options. */
function fresh({ target, task, host, args, kind }: ConsoleRequest): ConsoleRequest {
  return {
    target,
    kind,
    ...(task === undefined ? {} : { task }),
    ...(host === undefined ? {} : { host }),
    ...(args === undefined ? {} : { args }),
  };
}

function detach(workspace: Workspace, pane: Pane, screens: PaneScreens): WorkspaceTurn {
  const next = closePane(workspace, pane.id);
  const { target } = pane.request;
  const stays = !isReadOnly(pane) && pane.request.kind !== 'command' && screens(pane.id)?.state !== 'ended';
  const text = stays
    ? `${target} stays open for 10 minutes; to reattach: :consoles`
    : `closed the pane for ${target}`;
  return flashTurn(next, text, 'info');
}

function askToEnd(workspace: Workspace, pane: Pane, screens: PaneScreens): WorkspaceTurn {
  const state = screens(pane.id)?.state;
  if (state === 'ended' || isReadOnly(pane)) return only(closePane(workspace, pane.id));
  const { target, kind } = pane.request;
  const text =
    kind === 'command' ? `Stop "${target}"?` : `Close the console for ${target} and stop its process?`;
  return only(withMode(workspace, { kind: 'ask', question: 'end', text }));
}

function split(
  workspace: Workspace,
  pane: Pane,
  screens: PaneScreens,
  direction: SplitDirection,
): WorkspaceTurn {
  const size = screens(pane.id)?.size;
  const room = direction === 'right' ? size?.columns : size?.rows;
  const least = direction === 'right' ? splitMin.columns : splitMin.rows;
  if (room !== undefined && room < least - 2)
    return flashTurn(workspace, 'this pane is too small to split: use c to open a tab');
  return only(openBeside(workspace, fresh(pane.request), direction));
}

function nextPane(workspace: Workspace): Workspace {
  const tab = tabOf(workspace);
  if (tab === undefined) return workspace;
  const all = panesOf(tab.layout);
  return withTab(workspace, { focus: all[(all.indexOf(tab.focus) + 1) % all.length] ?? tab.focus });
}

/** Moves the focus to the pane on that side. At the edge it stays. */
function focusTo(workspace: Workspace, side: Side): Workspace {
  const tab = tabOf(workspace);
  if (tab === undefined) return workspace;
  return withTab(workspace, { focus: neighbourOf(tab.layout, tab.focus, side) ?? tab.focus });
}

function toTab(workspace: Workspace, tab: number): Workspace {
  return { ...workspace, tab: (tab + workspace.tabs.length) % workspace.tabs.length };
}

function zoom(workspace: Workspace): WorkspaceTurn {
  const tab = tabOf(workspace);
  if (tab === undefined || panesOf(tab.layout).length < 2)
    return flashTurn(workspace, 'no other panes', 'info');
  return only(withTab(workspace, { zoomed: !tab.zoomed }));
}

function resize(key: string, side: Side): PaneCommand {
  return {
    keys: [key],
    repeats: true,
    help: `move the pane border ${{ left: 'left', right: 'right', up: 'up', down: 'down' }[side]}; press again to repeat`,
    run(workspace, pane) {
      const tab = tabOf(workspace);
      if (tab === undefined) return only(workspace);
      const layout = resizeAround(tab.layout, pane.id, side, stepPercent);
      return only(withMode(withTab(workspace, { layout }), { kind: 'resize' }));
    },
  };
}

function scroll(workspace: Workspace, pane: Pane, screens: PaneScreens): WorkspaceTurn {
  const screen = screens(pane.id);
  if (screen === undefined) return only(workspace);
  return only(withMode(workspace, { kind: 'scroll', top: screen.topLine, search: '' }));
}

/** The panes that receive input in type-to-all mode. */
export function writablePanes(workspace: Workspace, screens: PaneScreens): readonly PaneId[] {
  const inTab = panesOf(tabOf(workspace)?.layout ?? { kind: 'pane', id: '' });
  return workspace.panes
    .filter((pane) => inTab.includes(pane.id) && !isReadOnly(pane) && screens(pane.id)?.state === 'open')
    .map(({ id }) => id);
}

function typeToAll(workspace: Workspace, _pane: Pane, screens: PaneScreens): WorkspaceTurn {
  if ((tabOf(workspace)?.typeToAll.length ?? 0) > 0)
    return flashTurn(withTab(workspace, { typeToAll: [] }), 'sending input to this pane only', 'info');
  const count = writablePanes(workspace, screens).length;
  if (count < 2) return flashTurn(workspace, 'no other open consoles in this tab');
  const text = `Send your input to all ${count} open panes in this tab?`;
  return only(withMode(workspace, { kind: 'ask', question: 'typeToAll', text }));
}

/** Handles the key after the prefix. A repeated prefix is sent to the program by workspace.ts. */
export function commandKey(workspace: Workspace, key: string, screens: PaneScreens): WorkspaceTurn {
  const pane = focusedPane(workspace);
  const next = withMode(workspace, typing);
  const command = paneCommands.find(({ keys }) => keys.includes(key));
  if (pane === undefined) return { ...only(next), leave: true };
  if (command === undefined)
    return flashTurn(
      next,
      `${prefixName(workspace)} ${key} is not bound: press ${prefixName(workspace)} ? for help`,
    );
  return command.run(next, pane, screens);
}

/** Formats the prefix for display: `^]`. */
export function prefixName({ prefix }: Workspace): string {
  const control = /^ctrl-(.)$/.exec(prefix)?.[1];
  return control === undefined ? prefix : `^${control.toUpperCase()}`;
}
