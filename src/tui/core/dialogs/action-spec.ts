/** Describes one kind of change, and holds the state of the page that plans it. */
import type { RouteView } from '../../../api/routes/edge-routes.ts';
import { lostLoginTexts } from '../../../api/routes/route-text.ts';
import type { Plan } from '../../../api/status/plan-shapes.ts';
import type { Status } from '../../../api/status/status-shapes.ts';
import type { RolloutView } from '../../../api/updates/rollout-routes.ts';
import type { Millis } from '../../../model/ids.ts';
import type { CallEffect, Effect, Page, Want } from '../page.ts';
import type { LineEditor } from '../screen/line-editor.ts';
import type { Line, PlanParts } from './plan-lines.ts';

export interface Field {
  readonly id: string;
  readonly label: string;
  readonly initial: string;
  /** Typing continues behind the initial text. Absent: the first typed character replaces it. */
  readonly isKept?: true;
  /** A better initial text, from the answer to `want`. It counts only while the field is empty and untouched. */
  readonly offer?: { readonly want: Want; text(answer: unknown): string } | undefined;
  /** Why the text is wrong; undefined when it is right. */
  problem(text: string, seen: Seen): string | undefined;
}

export const reasonField: Field = {
  id: 'reason',
  label: 'reason',
  initial: '',
  problem: (text) => (text.length > 1_024 ? 'at most 1,024 characters' : undefined),
};

/** The texts of the fields, by id. */
export type Values = Readonly<Record<string, string>>;

/** What the page knows about the cluster now. */
export interface Seen {
  /** Undefined while the plan is being made, and for changes without a plan. */
  readonly plan?: Plan | undefined;
  readonly status?: Status | undefined;
  /** How many instances each LRP of `counted` should have. */
  readonly counts: Readonly<Record<string, number>>;
  /** The restart or update of each LRP of `counted`. Absent: there is none. */
  readonly rollouts?: Readonly<Record<string, RolloutView | undefined>>;
  /** Only with `needsRoutes`. */
  readonly routes?: readonly RouteView[];
}

/** A request that the cluster or this machine may refuse. */
export type Request = CallEffect | Extract<Effect, { do: 'console' | 'forward' }>;

export interface ActionSpec {
  /** `Scale web`. The page asks "Scale web on prod?". */
  readonly title: string;
  /** The text of the button. */
  readonly verb: string;
  /** The text of the button when the plan leaves some instances without a cell. Absent: `verb`. */
  readonly verbAnyway?: string | undefined;
  readonly danger: boolean;
  readonly fields: readonly Field[];
  /** The operator must type this text before the button works. Absent when a mistake costs little. */
  typed?(seen: Seen): string | undefined;
  /** LRPs whose number of instances is shown. The page asks for it again and again. */
  readonly counted?: readonly string[];
  /** The change may stop a login service, so the page asks for the routes. */
  readonly needsRoutes?: true;
  /** The parts of the plan that are text. The page itself adds the command and the buttons. */
  parts(values: Values, seen: Seen): PlanParts;
  /** Asks the server for a plan. Absent when the change needs none. */
  plan?(values: Values, seen: Seen): CallEffect | undefined;
  /** The plan takes seconds, so it is made when the operator has left the fields. */
  readonly isPlannedLate?: true;
  /** Why the button does not work yet; '' when it works. Absent: it works when the fields are right. */
  ready?(values: Values, seen: Seen): string;
  /** The calls that make the change, once the operator has confirmed. The page gives them their ids. */
  act(values: Values, seen: Seen): readonly Request[];
  command(values: Values, seen: Seen): string;
  /** The message when all calls have succeeded. */
  done(values: Values): string;
  /** What follows then. `answer` is that of the last call. */
  after?(values: Values, seen: Seen, answer?: unknown): readonly Effect[];
  /** The change that it becomes, because the plan needs one more field at the end. Undefined: it stays. */
  becomes?(plan: Plan): ActionSpec | undefined;
  /** Where the operator returns who does not want the change after all. Absent: to the page below. */
  back?(): Page;
}

export interface ActionState {
  readonly editors: Readonly<Record<string, LineEditor>>;
  /** Ids of the fields in which nobody has typed. The first typed character replaces their initial text. */
  readonly fresh: readonly string[];
  readonly typed: LineEditor;
  /** Index of the element with the focus: first the fields, then the typed name, then Cancel, then the button. */
  readonly focus: number;
  /** Until the focus is moved, no button has it. */
  readonly hasMoved?: boolean;
  readonly seen: Seen;
  /** The input of the last request for a plan; '' before the first. */
  readonly askedFor: string;
  readonly asking: boolean;
  /** When the last plan came, and which revision of the cluster was known when it was asked for. */
  readonly planned: { readonly at: Millis; readonly revision: number };
  readonly planProblem: string;
  /** What has changed in the plan, and when. */
  readonly news?: { readonly text: string; readonly at: Millis } | undefined;
  /** Why the change has become impossible, for example because somebody has removed the LRP. */
  readonly gone: string;
  /** How many lines of the plan are scrolled out at the top. */
  readonly scroll: number;
  readonly work?: Work | undefined;
  /** Why the last try failed. The fields keep their texts for the next one. */
  readonly refusals?: readonly string[] | undefined;
}

/** What happens after the operator has pressed the button. */
export interface Work {
  readonly calls: readonly Request[];
  readonly started: number;
  readonly ended: number;
  readonly failures: readonly string[];
}

/** Warns of the routes that close when these LRPs have no instance. */
export const lostLoginLines = ({ routes = [] }: Seen, guids: readonly string[]): Line[] =>
  lostLoginTexts(routes, guids).map((text) => ({ text, role: 'warn' }));

export function valuesOf({ editors }: ActionState): Values {
  return Object.fromEntries(Object.entries(editors).map(([id, { text }]) => [id, text.trim()]));
}

/** The name that the operator must type; undefined when none is needed. */
export const wantedName = (spec: ActionSpec, { seen }: ActionState): string | undefined => spec.typed?.(seen);

/** The index of Cancel and of the button, which comes last. */
export function stopsOf(
  spec: ActionSpec,
  state: ActionState,
): { readonly cancel: number; readonly last: number } {
  const cancel = spec.fields.length + (wantedName(spec, state) === undefined ? 0 : 1);
  return { cancel, last: cancel + 1 };
}

/** Why the button does not work yet; '' when it works. */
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
