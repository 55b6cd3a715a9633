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

/** An emulator's contents. Line numbers are stable and start at 0 with the program's first line. */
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
  /** The first line to draw, or undefined for the live screen. */
  readonly top: number | undefined;
  /** Text to highlight, or '' for none. */
  readonly search: string;
}

/** A pane's contents and state, provided by src/tui/consoles.ts. */
export interface PaneScreen extends PaneView {
  readonly state: 'connecting' | 'open' | 'lost' | 'ended';
  /** The session on the cell; absent while it is not known. */
  readonly session?: string | undefined;
  /** The cell on which it runs; '' while it is not known. */
  readonly cell: string;
  /** The window title that the program has set. Escape it before it reaches the terminal. */
  readonly title: string;
  /** The status message: how the program exited, what is being retried, or paste progress. */
  readonly message: string;
  /** Input may have been lost, so keys are discarded until the user confirms. */
  readonly isInputPaused?: boolean;
  readonly cursorRow?: number;
  /** Why the exited program failed. Absent on success. */
  readonly failure?: string | undefined;
  /** The program exited within the last second or the user is still typing, so keys do not close the pane yet. */
  readonly isTypedInto?: boolean;
  /** The program rang the bell since the pane was last visible. */
  readonly rang: boolean;
}
export type PaneScreens = (id: PaneId) => PaneScreen | undefined;

/** The side effects that the panes can request. */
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
  /** Input to one of these panes is sent to all of them. If empty, input goes only to the focused pane. */
  readonly typeToAll: readonly PaneId[];
}

/** The input mode, which determines how the next key is handled. */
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
  /** The prefix key for pane commands. */
  readonly prefix: string;
  readonly nextPane: number;
}

export interface WorkspaceTurn {
  readonly workspace: Workspace;
  readonly effects: readonly WorkspaceEffect[];
  /** Returns to the pages, leaving the panes open. */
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
