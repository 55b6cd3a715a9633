/** The state of the console panes: which exist, how they share the screen, and which has the focus. */

import type { ConsoleRequest } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';
import type { Size } from '../screen/key.ts';
import type { LineEditor } from '../screen/line-editor.ts';
import type { Theme } from '../screen/theme.ts';
import type { Layout, PaneId, Way } from './workspace-layout.ts';

export type { PaneId } from './workspace-layout.ts';

export interface Pane {
  readonly id: PaneId;
  readonly request: ConsoleRequest;
}

/** What an emulator shows. The first line that the program ever wrote has number 0, and each line keeps its number. */
export interface PaneView {
  readonly size: Size;
  /** The oldest line that is still kept. */
  readonly firstLine: number;
  /** The line at the top of the program's screen. */
  readonly topLine: number;
  draw(canvas: Canvas, drawing: PaneDrawing): void;
  /** The nearest line that contains the text. Begins with `from` and goes in the direction of `step`. */
  find(search: string, from: number, step: 1 | -1): number | undefined;
}

export interface PaneDrawing {
  readonly theme: Theme;
  /** Shows the terminal's cursor where the program has put it. */
  readonly focused: boolean;
  /** The first line to draw; undefined: the screen of the program. */
  readonly top: number | undefined;
  /** Marks this text wherever it occurs; '' marks nothing. */
  readonly search: string;
}

/** What a pane shows, as src/tui/consoles.ts knows it. */
export interface PaneScreen extends PaneView {
  readonly state: 'connecting' | 'open' | 'lost' | 'ended';
  /** The session on the cell; absent while it is not known. */
  readonly session?: string | undefined;
  /** The cell on which it runs; '' while it is not known. */
  readonly cell: string;
  /** The window title that the program has set. Escape it before it reaches the terminal. */
  readonly title: string;
  /** Why the pane is not open: how its program ended, or what is tried again. Also says what is still being pasted. */
  readonly message: string;
  /** Input may have been lost, so keys are discarded until the user confirms. */
  readonly isInputPaused?: boolean;
  readonly cursorRow?: number;
  /** Why the program that has ended has failed. Absent: it has succeeded. */
  readonly failure?: string | undefined;
  /** The program has ended within the last second, or somebody is still typing. No key closes the pane yet. */
  readonly isTypedInto?: boolean;
  /** The program rang the bell, and nobody has looked at the pane since. */
  readonly rang: boolean;
}
export type PaneScreens = (id: PaneId) => PaneScreen | undefined;

/** What the shell must do for the panes. */
export type WorkspaceEffect =
  | { readonly do: 'input'; readonly panes: readonly PaneId[]; readonly bytes: string }
  | { readonly do: 'paste'; readonly panes: readonly PaneId[]; readonly text: string }
  | { readonly do: 'reconnect'; readonly pane: PaneId }
  | { readonly do: 'savePane'; readonly pane: PaneId }
  /** Ends the session, then removes the pane. When a pane is only removed, its session continues. */
  | { readonly do: 'end'; readonly pane: PaneId }
  | { readonly do: 'flash'; readonly level: 'info' | 'warn' | 'error'; readonly text: string };

export interface Tab {
  readonly layout: Layout;
  readonly focus: PaneId;
  /** Only the pane with the focus is shown. */
  readonly zoomed: boolean;
  /** Text that is typed into one of these panes goes to all of them. Empty: it goes only to the pane with the focus. */
  readonly typeToAll: readonly PaneId[];
}

/** What the next key means. */
export type Mode =
  | { readonly kind: 'type' }
  /** The prefix was pressed. `since` is the time of the first tick after it. */
  | { readonly kind: 'prefix'; readonly since?: number }
  /** A border was just moved. The next such key needs no prefix. */
  | { readonly kind: 'resize'; readonly since?: number }
  | { readonly kind: 'scroll'; readonly top: number; readonly search: string }
  | {
      readonly kind: 'search';
      readonly top: number;
      readonly search: string;
      readonly editor: LineEditor;
      readonly step: 1 | -1;
    }
  | { readonly kind: 'ask'; readonly question: 'end' | 'typeToAll'; readonly text: string }
  /** Shows why something was refused, until a key is pressed. */
  | { readonly kind: 'notice'; readonly text: string }
  | { readonly kind: 'help'; readonly from: number };

export interface Workspace {
  /** The border that the mouse is dragging. */
  readonly dragged?: Way | undefined;
  readonly panes: readonly Pane[];
  /** Every pane is in exactly one tab. */
  readonly tabs: readonly Tab[];
  /** Index of the visible tab. */
  readonly tab: number;
  readonly mode: Mode;
  /** The key that must be pressed before each key that the panes themselves handle. */
  readonly prefix: string;
  readonly nextPane: number;
}

export interface WorkspaceTurn {
  readonly workspace: Workspace;
  readonly effects: readonly WorkspaceEffect[];
  /** Shows the pages again. The panes stay. */
  readonly leave?: boolean;
  /** Opens the prompt for a command, as `:` does on the pages. */
  readonly asks?: boolean;
}

export const typing: Mode = { kind: 'type' };

export const emptyWorkspace: Workspace = {
  panes: [],
  tabs: [],
  tab: 0,
  mode: typing,
  prefix: 'ctrl-]',
  nextPane: 1,
};

export const tabOf = (workspace: Workspace): Tab | undefined => workspace.tabs[workspace.tab];

export function paneOf(workspace: Workspace, id: PaneId | undefined): Pane | undefined {
  return workspace.panes.find((pane) => pane.id === id);
}

export const focusedPane = (workspace: Workspace): Pane | undefined =>
  paneOf(workspace, tabOf(workspace)?.focus);

/** True for a pane that sends no typed text to its program. */
export const isReadOnly = ({ request }: Pick<Pane, 'request'>): boolean =>
  request.kind === 'attach' || request.watch === true;

export function withTab(workspace: Workspace, change: Partial<Tab>): Workspace {
  const tabs = workspace.tabs.map((tab, at) => (at === workspace.tab ? { ...tab, ...change } : tab));
  return { ...workspace, tabs };
}

export const withMode = (workspace: Workspace, mode: Mode): Workspace => ({ ...workspace, mode });

export function flashTurn(
  workspace: Workspace,
  text: string,
  level: 'info' | 'warn' | 'error' = 'warn',
): WorkspaceTurn {
  return { workspace, effects: [{ do: 'flash', level, text }] };
}
