/**
 * The state of the whole terminal UI as one value: pages, dialogs, the prompt, the console panes, and what is known
 * about the cluster.
 */

import type { Status } from '../../../api/status/status-shapes.ts';
import type { ErrorBody } from '../../../base/core/errors.ts';
import type { Role } from '../../../model/identity.ts';
import type { Millis } from '../../../model/ids.ts';
import type { ActionId } from '../actions/actions.ts';
import {
  closePane,
  type PaneId,
  type PaneScreens,
  type Workspace,
  type WorkspaceEffect,
} from '../consoles/workspace.ts';
import type { Connection, Data, Effect, FlashLevel, Page, PageContext, Settings, Want } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import type { EndedUpdate } from '../running-updates.ts';
import type { Rect } from '../screen/frame.ts';
import type { Key, Size } from '../screen/key.ts';
import type { LineEditor } from '../screen/line-editor.ts';
import type { Mouse } from '../screen/mouse.ts';

/** Below this size, the UI shows only a message with the minimum size. */
export const smallest: Size = { columns: 40, rows: 10 };

/** The page area, between the tabs and the key hints. */
export function bodyOf(size: Size): Rect {
  return { x: 0, y: 2, columns: size.columns, rows: Math.max(1, size.rows - 3) };
}

export type PageKey = string;

export interface Entry {
  readonly key: PageKey;
  readonly page: Page;
  /** The page that the UI opened with. Escape stops there. */
  readonly isHome?: true;
  /** When the page was last visible. */
  readonly leftAt?: Millis;
}

/** A message that was shown. It is kept, so that the operator can read it later. */
export interface Message {
  readonly at: Millis;
  readonly level: FlashLevel;
  readonly text: string;
  readonly hint?: string | undefined;
}

export interface Prompt {
  readonly kind: 'command' | 'filter';
  readonly editor: LineEditor;
  /** The filter before this prompt. Escape restores it. */
  readonly before: string;
  /** The completions that Tab cycles through, and the current index. */
  readonly completions: readonly string[];
  readonly completion: number;
  /** The rest of the first completion, accepted with the Right key. */
  readonly ghost: string;
}

export interface AppModel {
  readonly now: Millis;
  readonly size: Size;
  readonly settings: Settings;
  /** The operator's name for the context of this cluster. */
  readonly context: string;
  /** `context` is only the host or the address through which the UI reaches the cluster. */
  readonly isUnnamed?: boolean | undefined;
  /** The roles in the operator's certificate, if there is one. */
  readonly roles?: readonly Role[] | undefined;
  /** The names of all available contexts. */
  readonly contexts: readonly string[];
  readonly connection: Connection;
  readonly status?: Status | undefined;
  /** How many milliseconds the local clock is behind the cluster's clock. */
  readonly skewMs: number;
  /** Outcomes of updates that ended while the UI was open, newest last. */
  readonly ended?: readonly EndedUpdate[] | undefined;
  /** The open pages. Never empty; the last one is visible. */
  readonly stack: readonly Entry[];
  /** The forward history. The last entry is the next page. */
  readonly forward: readonly Entry[];
  /** Dialogs over the page. The last one gets the keys. */
  readonly dialogs: readonly Entry[];
  readonly prompt?: Prompt | undefined;
  readonly commandHistory: readonly string[];
  readonly flash?: Message | undefined;
  readonly messages: readonly Message[];
  readonly workspace: Workspace;
  /** The form waiting for the command in this pane to finish. */
  readonly awaited?: { readonly page: PageKey; readonly id: string; readonly pane: PaneId } | undefined;
  /** The screen shows the console panes instead of the pages. */
  readonly inPanes: boolean;
  readonly nextKey: number;
  /** The last click. A second one soon after it is a double click. */
  readonly click?: { readonly x: number; readonly y: number; readonly at: number } | undefined;
}

export type AppMessage =
  | { readonly kind: 'key'; readonly key: Key }
  | { readonly kind: 'paste'; readonly text: string }
  /** `at` is in milliseconds, and is only used to measure intervals. */
  | { readonly kind: 'mouse'; readonly mouse: Mouse; readonly at: number }
  | { readonly kind: 'resize'; readonly size: Size }
  | { readonly kind: 'data'; readonly page: PageKey; readonly want: string; readonly data: Data }
  | { readonly kind: 'answer'; readonly page: PageKey; readonly id: string; readonly value: unknown }
  | { readonly kind: 'failed'; readonly page: PageKey; readonly id: string; readonly error: ErrorBody }
  | { readonly kind: 'status'; readonly status: Status; readonly skewMs: number }
  | { readonly kind: 'connection'; readonly connection: Connection }
  | {
      readonly kind: 'flash';
      readonly level: FlashLevel;
      readonly text: string;
      readonly hint?: string | undefined;
    }
  /** Listed in `:messages`, but never shown on its own. */
  | { readonly kind: 'libraryOutput'; readonly text: string }
  /** The session of a pane has ended, and the operator has seen why. The pane is removed. */
  | { readonly kind: 'paneGone'; readonly pane: PaneId }
  /** Sent once a second. */
  | { readonly kind: 'tick'; readonly now: Millis };

/** Effects that the shell performs. app.ts does all others itself. */
export type ShellEffect =
  | {
      readonly page: PageKey;
      readonly effect: Extract<
        Effect,
        {
          do:
            | 'call'
            | 'find'
            | 'wait'
            | 'copy'
            | 'edit'
            | 'save'
            | 'suspend'
            | 'quit'
            | 'console'
            | 'endConsole'
            | 'forward'
            | 'endForward'
            | 'context';
        }
      >;
    }
  | { readonly pane: WorkspaceEffect }
  /** `refresh` starts every feed again, `redraw` draws the whole screen again. */
  | { readonly app: 'refresh' | 'redraw' };

export interface AppStep {
  readonly model: AppModel;
  readonly effects: readonly ShellEffect[];
}

/** The pages, keys and commands that app.ts depends on. */
export interface AppParts {
  readonly pages: PageFactories;
  keysOf(action: ActionId): readonly string[];
  /** Returns a command line's effects, or an error message effect if it is invalid. */
  runCommand(line: string, model: AppModel): readonly Effect[];
  /** Returns full-line completions for the typed text. */
  completeCommand(line: string, model: AppModel): readonly string[];
  /** Whether the given `skep` command is read-only. */
  readonly isReading: (words: readonly string[]) => boolean;
  helpPage(model: AppModel): Page;
  /** Returns undefined if the selection has no actions. */
  menuPage(model: AppModel): Page | undefined;
  messagesPage(model: AppModel): Page;
  readonly screens: PaneScreens;
}

export interface PageWant {
  readonly page: PageKey;
  readonly want: Want;
}

const messagesMax = 500;
export const stackMax = 50;

/** The dialog or page that gets the keys. */
export function topOf(model: AppModel): Entry {
  const entry = model.dialogs.at(-1) ?? model.stack.at(-1);
  if (entry === undefined) throw new Error('the page stack is empty');
  return entry;
}

/** The visible page, without the dialogs over it. */
export function pageOf(model: AppModel): Entry {
  const entry = model.stack.at(-1);
  if (entry === undefined) throw new Error('the page stack is empty');
  return entry;
}

/** Shows a message on the bottom line and adds it to the message history. */
export function flashed(model: AppModel, level: FlashLevel, text: string, hint?: string): AppModel {
  const message = { at: model.now, level, text, hint };
  return { ...model, flash: message, messages: [...model.messages, message].slice(-messagesMax) };
}

// Removes the pane of a session that has ended.

export function clampWorkspace(model: AppModel, pane: PaneId): AppModel {
  const workspace = closePane(model.workspace, pane);
  return { ...model, workspace, inPanes: model.inPanes && workspace.panes.length > 0 };
}

export function contextOf(model: AppModel): PageContext {
  const { now, settings, status, size, ended, connection, skewMs } = model;
  const cluster = model.isUnnamed ? '' : model.context;
  const { columns, rows } = bodyOf(size);
  const known = status === undefined ? {} : { status };
  return { now, skewMs, cluster, settings, size: { columns, rows }, ended, connection, ...known };
}
