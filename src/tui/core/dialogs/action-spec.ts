/** Defines the spec for a kind of change, and the state of its plan page. */
import type { RouteView } from '../../../api/routes/edge-routes.ts';
import type { Plan } from '../../../api/status/plan-shapes.ts';
import type { Status } from '../../../api/status/status-shapes.ts';
import type { RolloutView } from '../../../api/updates/rollout-routes.ts';
import type { Millis } from '../../../model/ids.ts';
import { lostLoginTexts } from '../../../wording/routes/route-text.ts';
import type { CallEffect, Effect, Page, Want } from '../page.ts';
import type { LineEditor } from '../screen/line-editor.ts';
import type { Line, PlanParts } from './plan-lines.ts';

export interface Field {
  readonly id: string;
  readonly label: string;
  readonly initial: string;
  /** Typing appends to the initial value. By default, the first keystroke replaces it. */
  readonly isKept?: true;
  /** A suggested value from the response to `want`. Only applied while the field is empty and untouched. */
  readonly offer?: { readonly want: Want; text(answer: unknown): string } | undefined;
  /** Returns a validation error, or undefined if the text is valid. */
  problem(text: string, seen: Seen): string | undefined;
}

export const reasonField: Field = {
  id: 'reason',
  label: 'reason',
  initial: '',
  problem: (text) => (text.length > 1_024 ? 'at most 1,024 characters' : undefined),
};

/** Field values by ID. */
export type Values = Readonly<Record<string, string>>;

/** The cluster state that the dialog has received. */
export interface Seen {
  /** Undefined while the plan is being made, and for changes without a plan. */
  readonly plan?: Plan | undefined;
  readonly status?: Status | undefined;
  /** The desired instance count of each LRP in `counted`. */
  readonly counts: Readonly<Record<string, number>>;
  /** The current restart or update, if any, of each LRP in `counted`. */
  readonly rollouts?: Readonly<Record<string, RolloutView | undefined>>;
  /** The cluster's routes. Set only with `needsRoutes`. */
  readonly routes?: readonly RouteView[];
}

/** A request that can fail, either on the cluster or locally. */
export type Request = CallEffect | Extract<Effect, { do: 'console' | 'forward' }>;

export interface ActionSpec {
  /** The action's title, such as `Scale web`, which the dialog shows as "Scale web on prod?". */
  readonly title: string;
  /** The confirm button's label. */
  readonly verb: string;
  /** The button label when the plan leaves instances unschedulable. Defaults to `verb`. */
  readonly verbAnyway?: string | undefined;
  readonly danger: boolean;
  readonly fields: readonly Field[];
  /** The text the operator must type to confirm. Omit for low-risk changes. */
  typed?(seen: Seen): string | undefined;
  /** LRPs whose instance counts the page polls and displays. */
  readonly counted?: readonly string[];
  /** Loads the routes, because the change may stop a login service. */
  readonly needsRoutes?: true;
  /** The plan's text sections. The page adds the command and buttons. */
  parts(values: Values, seen: Seen): PlanParts;
  /** Asks the server for a plan. Absent when the change needs none. */
  plan?(values: Values, seen: Seen): CallEffect | undefined;
  /** Planning takes seconds, so defer it until the focus leaves the fields. */
  readonly isPlannedLate?: true;
  /** Returns why the button is disabled, or '' if it is enabled. By default, valid fields are enough. */
  ready?(values: Values, seen: Seen): string;
  /** The calls that make the change, once the operator has confirmed. The page gives them their ids. */
  act(values: Values, seen: Seen): readonly Request[];
  command(values: Values, seen: Seen): string;
  /** The message when all calls have succeeded. */
  done(values: Values): string;
  /** Effects to run on success. `answer` is the response to the last call. */
  after?(values: Values, seen: Seen, answer?: unknown): readonly Effect[];
  /** Returns a replacement spec if the plan requires an extra field at the end, or undefined to keep this one. */
  becomes?(plan: Plan): ActionSpec | undefined;
  /** The page to return to on cancel. Defaults to the underlying page. */
  back?(): Page;
}

export interface ActionState {
  readonly editors: Readonly<Record<string, LineEditor>>;
  /** IDs of untouched fields, where the first keystroke replaces the initial value. */
  readonly fresh: readonly string[];
  readonly typed: LineEditor;
  /** Index of the element with the focus: first the fields, then the typed name, then Cancel, then the button. */
  readonly focus: number;
  /** No button is focused until the focus has been moved. */
  readonly hasMoved?: boolean;
  readonly seen: Seen;
  /** The input of the last request for a plan; '' before the first. */
  readonly askedFor: string;
  readonly asking: boolean;
  /** When the last plan arrived, and the cluster revision at the time it was requested. */
  readonly planned: { readonly at: Millis; readonly revision: number };
  readonly planProblem: string;
  /** What has changed in the plan, and when. */
  readonly news?: { readonly text: string; readonly at: Millis } | undefined;
  /** Why the change is no longer possible, for example because the LRP was removed. */
  readonly gone: string;
  /** The plan's scroll offset, in lines. */
  readonly scroll: number;
  readonly work?: Work | undefined;
  /** Errors from the last attempt. The fields keep their values for a retry. */
  readonly refusals?: readonly string[] | undefined;
}

/** Progress of the calls after the operator confirms. */
export interface Work {
  readonly calls: readonly Request[];
  readonly started: number;
  readonly ended: number;
  readonly failures: readonly string[];
}

/** Warns about routes that become inaccessible when these LRPs have no instances. */
export const lostLoginLines = ({ routes = [] }: Seen, guids: readonly string[]): Line[] =>
  lostLoginTexts(routes, guids).map((text) => ({ text, role: 'warn' }));

export function valuesOf({ editors }: ActionState): Values {
  return Object.fromEntries(Object.entries(editors).map(([id, { text }]) => [id, text.trim()]));
}

/** The name that the operator must type; undefined when none is needed. */
export const wantedName = (spec: ActionSpec, { seen }: ActionState): string | undefined => spec.typed?.(seen);

/** Returns the focus indexes of Cancel and of the confirm button, which comes last. */
export function stopsOf(
  spec: ActionSpec,
  state: ActionState,
): { readonly cancel: number; readonly last: number } {
  const cancel = spec.fields.length + (wantedName(spec, state) === undefined ? 0 : 1);
  return { cancel, last: cancel + 1 };
}

/** Returns why the confirm button is disabled, or '' if it is enabled. */
export function obstacle(spec: ActionSpec, state: ActionState): string {
  if (state.gone !== '') return state.gone;
  const values = valuesOf(state);
  for (const { id, label, problem } of spec.fields) {
    const wrong = problem(values[id] ?? '', state.seen);
    if (wrong !== undefined) return `${label}: ${wrong}`;
  }
  const unready = spec.ready?.(values, state.seen) ?? '';
  const isTyping = spec.isPlannedLate === true && state.focus < spec.fields.length;
  if (unready !== '' && state.planProblem !== '') return 'planning failed: see above';
  if (unready !== '') return isTyping ? 'press Enter to see the plan' : unready;
  const name = wantedName(spec, state);
  return name !== undefined && state.typed.text.trim() !== name ? `type ${name} to confirm` : '';
}

const failuresShown = 8;

/** The progress of the calls, as lines. Empty before they begin. */
export function workLines({ work }: ActionState): readonly Line[] {
  if (work === undefined) return [];
  const { calls, ended, failures } = work;
  const running = ended < calls.length;
  const waiting = calls[0]?.do === 'console' ? 'the command is running in a pane' : 'waiting for the server';
  const head: Line = running
    ? { text: calls.length === 1 ? waiting : `${ended} of ${calls.length} done`, role: 'warn' }
    : { text: `${failures.length} of ${calls.length} failed`, role: 'bad' };
  return [head, ...failureLines(failures)];
}

export function failureLines(failures: readonly string[] = []): readonly Line[] {
  const more = failures.length - failuresShown;
  return [
    ...failures.slice(0, failuresShown).map((text): Line => ({ text, role: 'bad' })),
    ...(more > 0 ? [{ text: `and ${more} more`, role: 'bad' as const }] : []),
  ];
}

/** All calls have ended, but some have failed. The page stays open so that the operator can read why. */
export const isOver = ({ work }: ActionState): boolean =>
  work !== undefined && work.ended === work.calls.length;
