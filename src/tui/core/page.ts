/**
 * The interface between pages and the rest of the terminal UI. A page is a value: it says which data it wants, answers
 * an event with its next value and with effects, and draws itself. It does no I/O. Dialogs are pages that are drawn
 * over another one.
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
import type { ActionId } from './actions.ts';
import type { LogRequest } from './log-request.ts';
import type { LogLine } from './logs/log-buffer.ts';
import type { StoredAnswer, StoredAsk } from './logs/stored-part.ts';
import type { Resource } from './resources/resource.ts';
import type { Canvas } from './screen/frame.ts';
import type { Key, Size } from './screen/key.ts';
import type { Mouse } from './screen/mouse.ts';
import type { Role, Theme } from './screen/theme.ts';
import type { PageKind, Subject } from './subject.ts';
import type { TextLine } from './text-line.ts';
import type { EndedUpdate } from './updates/running.ts';

/**
 * A feed that a page needs. The feed runs as long as the page lists it in `wants`. `id` is the page's own name for it,
 * and all data of the feed carries this id. When a want changes under the same id, its feed is adapted (the window of a
 * list moves) or started again.
 */
export type Want =
  | { readonly kind: 'view'; readonly id: string; readonly query: ViewQuery }
  | {
      /** Asks a route at once, and again `everyMs` after each answer. */
      readonly kind: 'poll';
      readonly id: string;
      readonly route: RouteName;
      readonly input: unknown;
      readonly everyMs: number;
    }
  | { readonly kind: 'stats'; readonly id: string; readonly target: StatsTarget }
  | { readonly kind: 'logs'; readonly id: string; readonly request: LogRequest }
  /** Answers once. */
  | { readonly kind: 'storedLogs'; readonly id: string; readonly ask: StoredAsk }
  /** Events as they happen, of one subject or of all. The last 50 come first. */
  | { readonly kind: 'events'; readonly id: string; readonly subject?: string | undefined }
  /** The forwards of this UI, as an answer. */
  | { readonly kind: 'forwards'; readonly id: string }
  /** The console sessions on the cells that hold the subject, or on all cells. The cells are asked again and again. */
  | { readonly kind: 'consoles'; readonly id: string; readonly subject?: Subject | undefined };

export type StatsTarget =
  | { readonly cell: string }
  | { readonly instance: string }
  | { readonly task: string };

export type Data =
  | { readonly kind: 'view'; readonly message: ViewMessage }
  | { readonly kind: 'answer'; readonly value: unknown }
  | { readonly kind: 'stats'; readonly sample: StatsSample }
  /** `anew`: the feed has started again, and sends the earlier lines a second time. */
  | { readonly kind: 'logs'; readonly lines: readonly LogLine[]; readonly anew?: boolean }
  | { readonly kind: 'storedLogs'; readonly answer: StoredAnswer }
  | { readonly kind: 'events'; readonly events: readonly (ClusterEvent & { readonly id: string })[] }
  | {
      readonly kind: 'consoles';
      readonly consoles: readonly ConsoleInfo[];
      /** Cells that did not answer, and their reasons. */
      readonly silent: readonly { readonly cell: string; readonly reason: string }[];
      /** Sessions that are open in panes here. */
      readonly own: readonly string[];
    }
  /** The feed has broken, and is started again automatically. The page keeps what it shows, and says how old it is. */
  | { readonly kind: 'broken'; readonly error: ErrorBody };

export type PageEvent =
  /** Somebody pressed a bound key or typed a command. The page gets only actions that it names in `actions`. */
  | { readonly kind: 'action'; readonly action: ActionId }
  /** A key that has no action on this page. Dialogs use it as typed text. */
  | { readonly kind: 'key'; readonly key: Key }
  | { readonly kind: 'paste'; readonly text: string }
  /** A click or a drag, never the wheel. The position counts from the top left of the page. `control`: see `Click`. */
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
  /** The filter has changed. Also sent while somebody is typing it after `/`. */
  | { readonly kind: 'filter'; readonly text: string }
  | { readonly kind: 'resized' }
  /** The page is on top again, because a dialog was closed or the operator went back. */
  | { readonly kind: 'shown' }
  /** Another page was in front, so the feeds of this list have rested. Its data is old until they answer. */
  | { readonly kind: 'resumed' }
  /** Sent once a second while the page is on top. */
  | { readonly kind: 'tick' };

/**
 * Something that a page asks for once. The page chooses the `id`, and the answer carries it. A page that is closed gets
 * no answer.
 */
export type Effect =
  | { readonly do: 'open'; readonly page: Page }
  | { readonly do: 'replace'; readonly page: Page }
  | { readonly do: 'back' }
  | { readonly do: 'dialog'; readonly dialog: Page }
  /** Closes the dialog that asks for this. */
  | { readonly do: 'close' }
  | CallEffect
  | FindEffect
  /** Answers after `ms` milliseconds. */
  | { readonly do: 'wait'; readonly id: string; readonly ms: number }
  | {
      readonly do: 'flash';
      readonly level: FlashLevel;
      readonly text: string;
      readonly hint?: string | undefined;
    }
  /** Copies the text to the clipboard of the operator's terminal, by OSC 52. The message names `what` was copied. */
  | { readonly do: 'copy'; readonly text: string; readonly what: string }
  /** Opens a shell in an instance, or the program `args`, in a pane or on the whole screen. */
  | {
      readonly do: 'console';
      /** With it, the end of the command in the pane is the answer. */
      readonly id?: string;
      readonly open: ConsoleRequest;
      /** More consoles, to be opened side by side with this one. */
      readonly beside?: readonly ConsoleRequest[] | undefined;
    }
  /** Goes to the pane that has this session. */
  | { readonly do: 'focusConsole'; readonly session: string }
  /** Ends a console session on its cell. The answer comes when it has ended. */
  | { readonly do: 'endConsole'; readonly id: string; readonly session: string }
  /** A message says how it went. With `id`, the page gets an answer, and only the page gets a refusal. */
  | { readonly do: 'forward'; readonly id?: string; readonly request: ForwardRequest }
  | { readonly do: 'endForward'; readonly local: number }
  /** Opens the text in the operator's editor. The answer is the saved text, or `undefined` when nothing was changed. */
  | { readonly do: 'edit'; readonly id: string; readonly text: string; readonly suffix: string }
  /** Writes a file into the directory of dumps. The answer is its path. */
  | { readonly do: 'save'; readonly id: string; readonly name: string; readonly text: string }
  | { readonly do: 'setting'; readonly change: Partial<Settings> }
  /** Puts a command into the last line. The operator can change it before Enter runs it. */
  | { readonly do: 'prompt'; readonly text: string }
  /** Runs a command line, as if it were typed after `:`. */
  | { readonly do: 'command'; readonly line: string }
  /** Does an action, as if its key were pressed. The help page uses this. */
  | { readonly do: 'action'; readonly action: ActionId }
  /** Goes to the cluster of another context, and closes everything of this one. */
  | { readonly do: 'context'; readonly name: string }
  | { readonly do: 'suspend' }
  | { readonly do: 'quit' };

export type FlashLevel = 'info' | 'warn' | 'error';

/** Asks what typed names mean. The answer has a `Thing` for each. */
export interface FindEffect {
  readonly do: 'find';
  readonly id: string;
  readonly names: readonly string[];
  readonly question: NameQuestion;
}

/** One call of the API. */
export interface CallEffect {
  readonly do: 'call';
  readonly id: string;
  readonly route: RouteName;
  readonly input: unknown;
  /** The call changes the cluster. Read-only mode refuses it. */
  readonly changes: boolean;
}

/** Makes an API call. The compiler checks the input against the route. */
export function call<N extends RouteName>(
  id: string,
  route: N,
  input: RouteInput<N>,
  changes = false,
): CallEffect {
  return { do: 'call', id, route, input, changes };
}

/** Makes a want that asks a route again and again. The compiler checks the input against the route. */
export function poll<N extends RouteName>(id: string, route: N, input: RouteInput<N>, everyMs: number): Want {
  return { kind: 'poll', id, route, input, everyMs };
}

/** Makes a want for the first rows of a list that the server sorts. */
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
  /** The program to run. Absent: the best shell that the container has. */
  readonly args?: readonly string[] | undefined;
  /** `command` runs `skep` itself with `args`, on this machine. */
  readonly kind: 'shell' | 'attach' | 'command';
  /** An existing session to return to. With `watch`, it is only shown. */
  readonly session?: string | undefined;
  readonly watch?: boolean | undefined;
  /** Uses the whole screen instead of a pane. */
  readonly full?: boolean | undefined;
}

/** What the operator can change while the UI runs. Those marked "Saved" are written to the state file. */
export interface Settings {
  readonly readOnly: boolean;
  /** Logs, charts and reasons show this moment, and nothing can be changed. Absent: now. */
  readonly at?: Millis | undefined;
  readonly theme: string;
  /** How times are written: as an age, by this host's clock, or in UTC. */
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
  /** Ids of the columns, in order. Absent: as in api/views/view-columns.ts. */
  readonly columns?: readonly string[] | undefined;
  readonly sort?: { readonly column: string; readonly descending: boolean } | undefined;
}

export interface Connection {
  /** The server in use: its name, or its address while the name is not known. */
  readonly server: string;
  readonly state: 'connecting' | 'connected' | 'lost';
  readonly since: Millis;
  /** Why the UI has no connection, or why the data of the server may be old; '' when all is well. */
  readonly reason: string;
}

/** What a page knows about its surroundings when it answers an event. */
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
  /** How updates have ended while the UI was open, the newest last. */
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

/** Line charts of blessed-contrib behind one wrapper (src/tui/blessed/charts.ts). */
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
  /** How a value on the y axis is written. */
  readonly format: (value: number) => string;
}

/** The answer of a page to an event: its next value, and the effects that it asks for. */
export interface Turn {
  readonly page: Page;
  readonly effects?: readonly Effect[] | undefined;
}

/** What a key does. A text says why it does nothing now; such a key has no hint. */
export type Does = (() => readonly Effect[]) | string;
export type Keys = Readonly<Partial<Record<ActionId, Does>>>;

/** A row of a list. */
export interface Row extends ViewRow {
  readonly severity?: Severity | undefined;
  readonly resource?: Resource | undefined;
  /** For completion, if it has no thing. */
  readonly name?: string;
  /** Actions besides those of its thing. */
  readonly keys?: Keys;
  /** The key of the row above it in a tree. */
  readonly parent?: string | undefined;
  /** The style of its name while it is healthy. */
  readonly role?: Role;
  /** The colour of its meters. Absent: by their level. */
  readonly meterRole?: Role;
  /** The tree lines that are drawn over its indentation. */
  readonly guide?: string;
  /** It begins folded, and its children are asked for when it is unfolded. */
  readonly isLazy?: true;
  /** By column: what to sort by, where the value is a text such as `38M`. */
  readonly order?: Readonly<Record<string, number | undefined>>;
  /** For the pane. */
  details?(): readonly TextLine[];
}

/** What a list tells the panes beside it. */
export interface Outline {
  /** The row under the cursor; undefined while it is not loaded. */
  readonly row: Row | undefined;
  readonly hasBroken?: boolean;
  /** How many screen rows the whole list needs. 0 when it is empty, undefined while nobody knows. */
  readonly rows: number | undefined;
}

export interface Page {
  readonly kind: PageKind;
  /**
   * Tells this page from others of its kind, such as `instances(web)`. Also the name of the file when the page is
   * saved.
   */
  readonly crumb: string;
  /** Shown at the right of the tabs, such as `instances of web`. The list of a tab does not show it. */
  readonly title: string;
  /** The current filter, as typed. */
  readonly filter: string;
  /** Shown behind the title: which part is visible, such as `/shop 2 of 15`. Absent: only the filter is shown. */
  place?(context: PageContext): string;
  /** Why `/` does nothing here, and what to press instead. Absent when the page has a filter. */
  readonly noFilter?: string | undefined;
  /** True while the page needs letters as text, for example in a field of a dialog. Then letters do no actions. */
  readonly typing: boolean;
  readonly wants: readonly Want[];
  /** The actions that are possible now, in the order of the hints. */
  actions(context: PageContext): readonly ActionId[];
  /** What the page or its selected row is about. Its actions work here, unless `actions` or `keys` name them. */
  readonly resource?: Resource | undefined;
  readonly marked?: readonly Resource[] | undefined;
  /** The actions of the selected row that do not change the page. */
  readonly keys?: Keys | undefined;
  /** Other hints for keys that do something unusual on this page. */
  readonly hintWords?: Readonly<Partial<Record<ActionId, string>>> | undefined;
  /** Actions without a hint, because now they would only say why they are impossible. */
  readonly quiet?: readonly ActionId[] | undefined;
  /** Keys that the page handles itself, for the line of keys: `['Tab', 'choose']`. */
  readonly ownKeys?: readonly (readonly [key: string, does: string])[] | undefined;
  on(event: PageEvent, context: PageContext): Turn;
  draw(canvas: Canvas, context: DrawContext): void;
  /** The `skep` command that does or shows the same as the page or its selected row. */
  command(context: PageContext): string;
  /** The page as lines without a frame, for Ctrl-S and `--plain`. Escape them before they reach the terminal. */
  lines(context: PageContext): readonly string[];
  /** The names on this page, for completion after `:`. Escape them before they reach the terminal. */
  names?(): readonly string[];
  /** Only lists have one. */
  readonly outline?: Outline | undefined;
}
