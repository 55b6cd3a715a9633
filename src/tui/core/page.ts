/**
 * The interface between pages and the rest of the terminal UI. A page is an immutable value that declares the data it
 * needs, handles an event by returning its next value and effects, and draws itself. It does no I/O. A dialog is a page
 * drawn over another.
 */

import type { ConsoleInfo } from '../../api/cells/console-shapes.ts';
import type { StatsSample } from '../../api/cells/stats-shapes.ts';
import type { RouteInput, RouteName } from '../../api/endpoints.ts';
import type { NameQuestion } from '../../api/names.ts';
import type { Status } from '../../api/status/status-shapes.ts';
import type { Severity } from '../../api/views/view-columns.ts';
import {
  type ViewKind,
  type ViewMessage,
  type ViewQuery,
  type ViewRow,
  windowRowsMax,
} from '../../api/views/view-shapes.ts';
import type { ErrorBody } from '../../base/core/errors.ts';
import type { PortPair } from '../../client/core/port-pair.ts';
import type { ClusterEvent } from '../../model/event.ts';
import type { Millis } from '../../model/ids.ts';
import type { ActionId } from './actions/actions.ts';
import type { PageKind, Subject } from './actions/subject.ts';
import type { LogLine } from './log-buffer.ts';
import type { LogRequest } from './log-request.ts';
import type { StoredAnswer, StoredAsk } from './logs/stored-part.ts';
import type { Resource } from './resource.ts';
import type { EndedUpdate } from './running-updates.ts';
import type { Canvas } from './screen/frame.ts';
import type { Key, Size } from './screen/key.ts';
import type { Mouse } from './screen/mouse.ts';
import type { Role, Theme } from './screen/theme.ts';
import type { TextLine } from './text-line.ts';

/**
 * A feed that a page needs. The feed runs as long as the page lists it in `wants`. `id` is the page's own name for it,
 * and all data of the feed carries this id. When a want changes under the same id, its feed is adapted (the window of a
 * list moves) or started again.
 */
export type Want =
  | { readonly kind: 'view'; readonly id: string; readonly query: ViewQuery }
  | {
      /** Calls a route immediately, and again `everyMs` after each response. */
      readonly kind: 'poll';
      readonly id: string;
      readonly route: RouteName;
      readonly input: unknown;
      readonly everyMs: number;
    }
  | { readonly kind: 'stats'; readonly id: string; readonly target: StatsTarget }
  | { readonly kind: 'logs'; readonly id: string; readonly request: LogRequest }
  /** A one-off query of stored logs. */
  | { readonly kind: 'storedLogs'; readonly id: string; readonly ask: StoredAsk }
  /** Events as they happen, of one subject or of all. The last 50 come first. */
  | { readonly kind: 'events'; readonly id: string; readonly subject?: string | undefined }
  /** This UI's port forwards, delivered as `answer` data. */
  | { readonly kind: 'forwards'; readonly id: string }
  /** Polls the console sessions on the subject's cells, or on all cells. */
  | { readonly kind: 'consoles'; readonly id: string; readonly subject?: Subject | undefined };

export type StatsTarget =
  | { readonly cell: string }
  | { readonly instance: string }
  | { readonly task: string };

export type Data =
  | { readonly kind: 'view'; readonly message: ViewMessage }
  | { readonly kind: 'answer'; readonly value: unknown }
  | { readonly kind: 'stats'; readonly sample: StatsSample }
  /** `anew` means that the feed restarted and is resending earlier lines. */
  | { readonly kind: 'logs'; readonly lines: readonly LogLine[]; readonly anew?: boolean }
  | { readonly kind: 'storedLogs'; readonly answer: StoredAnswer }
  | { readonly kind: 'events'; readonly events: readonly (ClusterEvent & { readonly id: string })[] }
  | {
      readonly kind: 'consoles';
      readonly consoles: readonly ConsoleInfo[];
      /** Cells that did not respond, with the reasons. */
      readonly silent: readonly { readonly cell: string; readonly reason: string }[];
      /** Sessions that are open in panes here. */
      readonly own: readonly string[];
    }
  /** The feed failed and restarts automatically. The page keeps its data and shows its age. */
  | { readonly kind: 'broken'; readonly error: ErrorBody };

export type PageEvent =
  /** A bound key was pressed or a command was typed. A page only receives the actions it lists in `actions`. */
  | { readonly kind: 'action'; readonly action: ActionId }
  /** A key that has no action on this page. Dialogs use it as typed text. */
  | { readonly kind: 'key'; readonly key: Key }
  | { readonly kind: 'paste'; readonly text: string }
  /**
   * A click or drag, never the wheel. The position is relative to the page's top left corner. For `control`, see
   * `Click`.
   */
  | {
      readonly kind: 'mouse';
      readonly mouse: Mouse;
      readonly isDouble: boolean;
      readonly control?: string | undefined;
    }
  | { readonly kind: 'data'; readonly want: string; readonly data: Data }
  /** The result of the effect with that id. */
  | { readonly kind: 'answer'; readonly id: string; readonly value: unknown }
  | { readonly kind: 'failed'; readonly id: string; readonly error: ErrorBody }
  /** The filter changed. Also sent while it is being typed after `/`. */
  | { readonly kind: 'filter'; readonly text: string }
  | { readonly kind: 'resized' }
  /** The page is on top again, because a dialog was closed or the operator went back. */
  | { readonly kind: 'shown' }
  /** The list's feeds were paused while another page was in front. Its data is stale until they respond. */
  | { readonly kind: 'resumed' }
  /** Sent once a second while the page is on top. */
  | { readonly kind: 'tick' };

/**
 * A one-off request from a page. The page chooses the `id`, which the response echoes. Closed pages get no response.
 */
export type Effect =
  | { readonly do: 'open'; readonly page: Page }
  | { readonly do: 'replace'; readonly page: Page }
  | { readonly do: 'back' }
  | { readonly do: 'dialog'; readonly dialog: Page }
  /** Closes the dialog that returned this effect. */
  | { readonly do: 'close' }
  | CallEffect
  | FindEffect
  /** Responds after `ms` milliseconds. */
  | { readonly do: 'wait'; readonly id: string; readonly ms: number }
  | {
      readonly do: 'flash';
      readonly level: FlashLevel;
      readonly text: string;
      readonly hint?: string | undefined;
    }
  /** Copies text to the terminal's clipboard using OSC 52. `what` describes it in the confirmation message. */
  | { readonly do: 'copy'; readonly text: string; readonly what: string }
  /** Opens a shell in an instance, or the program `args`, in a pane or on the whole screen. */
  | {
      readonly do: 'console';
      /** If set, the page gets a response when the command in the pane exits. */
      readonly id?: string;
      readonly open: ConsoleRequest;
      /** More consoles, to be opened side by side with this one. */
      readonly beside?: readonly ConsoleRequest[] | undefined;
    }
  /** Focuses the pane with this session. */
  | { readonly do: 'focusConsole'; readonly session: string }
  /** Ends a console session on its cell, and responds once it has ended. */
  | { readonly do: 'endConsole'; readonly id: string; readonly session: string }
  /**
   * Starts a port forward and shows the outcome. With `id`, the page gets a response, and errors go only to the page.
   */
  | { readonly do: 'forward'; readonly id?: string; readonly request: ForwardRequest }
  | { readonly do: 'endForward'; readonly local: number }
  /** Opens the text in the operator's editor. Responds with the saved text, or `undefined` if it is unchanged. */
  | { readonly do: 'edit'; readonly id: string; readonly text: string; readonly suffix: string }
  /** Writes a file to the dumps directory and responds with its path. */
  | { readonly do: 'save'; readonly id: string; readonly name: string; readonly text: string }
  | { readonly do: 'setting'; readonly change: Partial<Settings> }
  /** Prefills the command prompt. The operator can edit the command before running it. */
  | { readonly do: 'prompt'; readonly text: string }
  /** Runs a command line, as if it were typed after `:`. */
  | { readonly do: 'command'; readonly line: string }
  /** Triggers an action as if its key had been pressed. Used by the help page. */
  | { readonly do: 'action'; readonly action: ActionId }
  /** Switches to another context, closing everything from the current cluster. */
  | { readonly do: 'context'; readonly name: string }
  | { readonly do: 'suspend' }
  | { readonly do: 'quit' };

export type FlashLevel = 'info' | 'warn' | 'error';

/** Resolves typed names. The response has a `Resource` for each. */
export interface FindEffect {
  readonly do: 'find';
  readonly id: string;
  readonly names: readonly string[];
  readonly question: NameQuestion;
}

/** An API call. */
export interface CallEffect {
  readonly do: 'call';
  readonly id: string;
  readonly route: RouteName;
  readonly input: unknown;
  /** Whether the call modifies the cluster. Such calls are rejected in read-only mode. */
  readonly changes: boolean;
}

/** Creates an API call effect, with the input type-checked against the route. */
export function call<N extends RouteName>(
  id: string,
  route: N,
  input: RouteInput<N>,
  changes = false,
): CallEffect {
  return { do: 'call', id, route, input, changes };
}

/** Creates a `Want` that polls a route, with the input type-checked against the route. */
export function poll<N extends RouteName>(id: string, route: N, input: RouteInput<N>, everyMs: number): Want {
  return { kind: 'poll', id, route, input, everyMs };
}

/** Creates a `Want` for the first rows of a server-sorted list. */
export function viewWant(id: string, query: Omit<ViewQuery, 'window'>, count = windowRowsMax): Want {
  return { kind: 'view', id, query: { ...query, window: { start: 0, count } } };
}

export interface ForwardRequest extends PortPair {
  /** `db`, `db/1`, or with `task` the guid of a task. */
  readonly target: string;
  readonly task: boolean;
}

export interface ConsoleRequest {
  /**
   * An instance such as `web/0`; with `task` the guid of a task; with `host` a cell; for `command` the line that was
   * typed.
   */
  readonly target: string;
  readonly task?: boolean | undefined;
  /** Opens a shell on the host of the cell `target`, not in a container. */
  readonly host?: boolean | undefined;
  /** The program to run. Defaults to the best shell available in the container. */
  readonly args?: readonly string[] | undefined;
  /** `command` runs `skep` itself with `args`, on this machine. */
  readonly kind: 'shell' | 'attach' | 'command';
  /** An existing session to reattach to. With `watch`, it is view-only. */
  readonly session?: string | undefined;
  readonly watch?: boolean | undefined;
  /** Uses the whole screen instead of a pane. */
  readonly full?: boolean | undefined;
}

/** Settings that can change while the UI runs. Those marked "Saved" are written to the state file. */
export interface Settings {
  readonly readOnly: boolean;
  /** If set, logs, charts and explanations show this point in time, and changes are disabled. */
  readonly at?: Millis | undefined;
  readonly theme: string;
  /** How times are displayed: as an age, in local time or in UTC. */
  readonly times: 'age' | 'local' | 'utc';
  /** Shows all columns, even if they do not fit. The table then scrolls sideways. */
  readonly wide: boolean;
  /** Lists use the whole page, without panes. Saved. */
  readonly hidesPane?: boolean | undefined;
  /** The mouse can select, scroll, open and drag. Saved. */
  readonly mouse?: boolean | undefined;
  /** For each list, the columns and the order that the operator has chosen. Saved. */
  readonly views?: Readonly<Partial<Record<ViewKind, ViewSettings>>> | undefined;
}

export interface ViewSettings {
  /** Column IDs in display order. The defaults are in api/views/view-columns.ts. */
  readonly columns?: readonly string[] | undefined;
  readonly sort?: { readonly column: string; readonly descending: boolean } | undefined;
}

export interface Connection {
  /** The server in use: its name, or its address while the name is not known. */
  readonly server: string;
  readonly state: 'connecting' | 'connected' | 'lost';
  readonly since: Millis;
  /** Why the UI is disconnected or the server's data may be stale. Empty when healthy. */
  readonly reason: string;
}

/** The context available to a page when it handles an event. */
export interface PageContext {
  readonly now: Millis;
  /** See `DrawContext`. */
  readonly skewMs?: number;
  /** The operator's name for the cluster; '' when it has none. */
  readonly cluster: string;
  /** The size of the page itself. */
  readonly size: Size;
  readonly settings: Settings;
  readonly connection?: Connection | undefined;
  /** The newest status of the cluster; absent before the first answer. */
  readonly status?: Status | undefined;
  /** The outcomes of updates that finished while the UI was open, oldest first. */
  readonly ended?: readonly EndedUpdate[] | undefined;
}

export interface DrawContext extends PageContext {
  readonly theme: Theme;
  /**
   * How many milliseconds the local clock is behind the cluster's clock; negative: ahead. Ages are counted from `now`
   * plus this.
   */
  readonly skewMs: number;
  /** Another panel has the focus, so this one shows no cursor. */
  readonly isBlurred?: boolean;
  /** Draws line charts. Absent when the terminal cannot show them. */
  readonly charts?: Charts | undefined;
  /** The keys of an action, for hints that the page itself draws. Absent: the default keys. */
  readonly keysOf?: ((action: ActionId) => readonly string[]) | undefined;
}

/** A wrapper around blessed-contrib's line charts (src/tui/blessed/charts.ts). */
export interface Charts {
  /**
   * Draws the chart, but not its title. Returns false when the canvas is too small or there are no values. The page
   * then draws a sparkline.
   */
  line(canvas: Canvas, chart: LineChart, theme: Theme): boolean;
}

export interface LineChart {
  readonly title: string;
  /** The oldest value comes first. All series have the same length. */
  readonly series: readonly {
    readonly name: string;
    readonly values: readonly number[];
    readonly colour: 1 | 2 | 3 | 4;
  }[];
  /** Labels of the first and the last value: `-2m`, `now`. */
  readonly from: string;
  readonly to: string;
  readonly max?: number | undefined;
  /** Formats a y-axis value. */
  readonly format: (value: number) => string;
}

/** The result of handling an event: the page's next value and any effects. */
export interface Turn {
  readonly page: Page;
  readonly effects?: readonly Effect[] | undefined;
}

/** A key handler, or a string explaining why the key is disabled. Disabled keys get no hint. */
export type Does = (() => readonly Effect[]) | string;
export type Keys = Readonly<Partial<Record<ActionId, Does>>>;

/** A row of a list. */
export interface Row extends ViewRow {
  readonly severity?: Severity | undefined;
  readonly resource?: Resource | undefined;
  /** The name used for completion if the row has no resource. */
  readonly name?: string;
  /** Actions in addition to those of the row's resource. */
  readonly keys?: Keys;
  /** The key of the parent row in a tree. */
  readonly parent?: string | undefined;
  /** The style of its name while it is healthy. */
  readonly role?: Role;
  /** The colour of the row's meters. By default, it depends on their level. */
  readonly meterRole?: Role;
  /** The tree lines that are drawn over its indentation. */
  readonly guide?: string;
  /** The row starts collapsed, and its children are loaded when it is expanded. */
  readonly isLazy?: true;
  /** Sort values by column, for formatted values such as `38M`. */
  readonly order?: Readonly<Record<string, number | undefined>>;
  /** The lines to show in the details pane. */
  details?(): readonly TextLine[];
}

/** What a list exposes to its adjacent panes. */
export interface Outline {
  /** The row under the cursor; undefined while it is not loaded. */
  readonly row: Row | undefined;
  readonly hasBroken?: boolean;
  /** Screen rows needed for the whole list: 0 if it is empty, undefined until it has loaded. */
  readonly rows: number | undefined;
}

export interface Page {
  readonly kind: PageKind;
  /**
   * Distinguishes this page from others of its kind, such as `instances(web)`. Also the file name when the page is
   * saved.
   */
  readonly crumb: string;
  /** Shown to the right of the tabs, such as `instances of web`. Hidden for a tab's own list. */
  readonly title: string;
  /** The current filter, as typed. */
  readonly filter: string;
  /** Status text shown after the title, such as `/shop 2 of 15`. By default, only the filter is shown. */
  place?(context: PageContext): string;
  /** Why `/` does nothing here, and what to press instead. Absent when the page has a filter. */
  readonly noFilter?: string | undefined;
  /** True while the page takes text input, such as in a dialog field. Letters then do not trigger actions. */
  readonly typing: boolean;
  readonly wants: readonly Want[];
  /** The actions that are possible now, in the order of the hints. */
  actions(context: PageContext): readonly ActionId[];
  /**
   * The resource of the page or its selected row. Its actions are available unless `actions` or `keys` override them.
   */
  readonly resource?: Resource | undefined;
  readonly marked?: readonly Resource[] | undefined;
  /** The actions of the selected row that do not change the page. */
  readonly keys?: Keys | undefined;
  /** Hint overrides for keys that behave differently on this page. */
  readonly hintWords?: Readonly<Partial<Record<ActionId, string>>> | undefined;
  /** Actions whose hints are hidden because they are currently unavailable. */
  readonly quiet?: readonly ActionId[] | undefined;
  /** Hints for keys that the page handles itself: `['Tab', 'choose']`. */
  readonly ownKeys?: readonly (readonly [key: string, does: string])[] | undefined;
  on(event: PageEvent, context: PageContext): Turn;
  draw(canvas: Canvas, context: DrawContext): void;
  /** The `skep` command equivalent to the page or its selected row. */
  command(context: PageContext): string;
  /** The page as lines without a frame, for Ctrl-S and `--plain`. Escape them before they reach the terminal. */
  lines(context: PageContext): readonly string[];
  /** The names on this page, for completion after `:`. Escape them before they reach the terminal. */
  names?(): readonly string[];
  /** Set only for list pages. */
  readonly outline?: Outline | undefined;
}
