/**
 * The confirmation page for every change, each described by an ActionSpec. It previews the change and shows the
 * equivalent `skep` command. Dangerous changes require typing a name. If the cluster changes in the meantime, the page
 * replans and notifies the operator.
 */

import type { LrpView } from '../../../api/endpoints.ts';
import type { RouteList } from '../../../api/routes/edge-routes.ts';
import { planSchema } from '../../../api/status/plan-shapes.ts';
import type { ErrorBody } from '../../../base/core/errors.ts';
import { wantedInstances } from '../../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../../model/ids.ts';
import { instanceName } from '../../../model/instance-name.ts';
import { problemText } from '../actions/subject.ts';
import {
  type Data,
  type Page,
  type PageContext,
  type PageEvent,
  poll,
  type Turn,
  type Want,
} from '../page.ts';
import { lineEditor } from '../screen/line-editor.ts';
import { actionLines, drawAction } from './action-draw.ts';
import { keyInAction, wrongField } from './action-keys.ts';
import {
  type ActionSpec,
  type ActionState,
  type Field,
  isOver,
  type Request,
  type Seen,
  stopsOf,
  valuesOf,
  type Work,
  wantedName,
} from './action-spec.ts';
import { confirmKeys, dialogBase } from './box.ts';

/** Maximum number of concurrent calls. */
const callsMax = 8;
/**
 * Instance counts are not polled for more LRPs than this. The server still rejects a change if the count differs from
 * the one shown.
 */
const countedMax = 10;
const countEveryMs = 2_000;
/** A feed ID that cannot collide with an LRP name. */
const routesWant = 'all routes';
const routesEveryMs = 10_000;
/** Minimum delay before replanning after the cluster changes. */
const replanMs = 3_000;

function enterHint(spec: ActionSpec, state: ActionState): string {
  if (isOver(state)) return 'close';
  if (state.focus === stopsOf(spec, state).cancel) return state.hasMoved ? 'cancel' : 'continue';
  return state.focus < spec.fields.length ? 'continue' : 'confirm';
}

export function actionDialog(spec: ActionSpec): Page {
  const editors = Object.fromEntries(spec.fields.map(({ id, initial }) => [id, lineEditor(initial)]));
  return pageOf(spec, {
    editors,
    fresh: spec.fields.filter(({ isKept }) => isKept !== true).map(({ id }) => id),
    typed: lineEditor(),
    focus: 0,
    seen: { counts: {} },
    askedFor: '',
    asking: false,
    planned: { at: 0, revision: 0 },
    planProblem: '',
    gone: '',
    scroll: 0,
  });
}

function pageOf(spec: ActionSpec, state: ActionState): Page {
  return {
    ...dialogBase(spec.title),
    wants: state.work === undefined ? wantsOf(spec) : [],
    ownKeys: [...confirmKeys(enterHint(spec, state)), ['^O', 'copy the command']],
    on: (event, context) => turnOf(spec, state, event, context),
    draw: (canvas, context) => drawAction(spec, state, canvas, context),
    command: ({ status }) => spec.command(valuesOf(state), { ...state.seen, status }),
    lines: () => actionLines(spec, state),
  };
}

const wantsOf = ({ counted = [], needsRoutes, fields }: ActionSpec): readonly Want[] => [
  ...fields.flatMap(({ offer }) => offer?.want ?? []),
  ...counted
    .slice(0, countedMax)
    .map((guid) => poll(guid, 'getLrp', { params: { guid: guid as ProcessGuid } }, countEveryMs)),
  ...(needsRoutes ? [poll(routesWant, 'listRoutes', { query: {} }, routesEveryMs)] : []),
];

/** Routes are only needed for a warning, so errors are ignored. */
const withRoutes = (state: ActionState, data: Data): ActionState =>
  data.kind === 'answer'
    ? { ...state, seen: { ...state.seen, routes: (data.value as RouteList).rows } }
    : state;

function withOffer(state: ActionState, { id, offer }: Field, data: Data): ActionState {
  const isUntouched = state.fresh.includes(id) && state.editors[id]?.text === '';
  if (data.kind !== 'answer' || !isUntouched) return state;
  return { ...state, editors: { ...state.editors, [id]: lineEditor(offer?.text(data.value)) } };
}

function turnOf(spec: ActionSpec, before: ActionState, event: PageEvent, context: PageContext): Turn {
  const state = { ...before, seen: { ...before.seen, status: context.status } };
  switch (event.kind) {
    case 'data': {
      const field = spec.fields.find(({ offer }) => offer?.want.id === event.want);
      if (field !== undefined) return planned(spec, withOffer(state, field, event.data), context);
      if (event.want === routesWant) return planned(spec, withRoutes(state, event.data), context);
      return planned(spec, counted(state, event.want, event.data, context), context);
    }
    case 'answer':
    case 'failed':
      return answered(spec, state, event, context);
    case 'key':
    case 'paste':
    case 'mouse':
    case 'action': {
      const key = keyInAction(spec, state, event, context);
      if (key.effects !== undefined) return { page: pageOf(spec, key.state), effects: key.effects };
      return key.go ? begin(spec, key.state) : planned(spec, key.state, context);
    }
    default:
      return planned(spec, state, context);
  }
}

/** Records an LRP's instance count, and notifies the operator if the LRP was scaled or removed. */
function counted(state: ActionState, guid: string, data: Data, { now }: PageContext): ActionState {
  // The LRP was removed, or the command named one that never existed.
  if (data.kind === 'broken' && data.error.code === 'ResourceNotFound')
    return { ...state, gone: `service "${guid}" no longer exists` };
  if (data.kind !== 'answer') return state;
  const { counts, rollouts } = state.seen;
  // The client does not validate responses. routes.ts defines what `getLrp` returns.
  const { desired, rollout } = data.value as LrpView;
  const count = wantedInstances(desired);
  const was = counts[guid];
  const seen = {
    ...state.seen,
    counts: { ...counts, [guid]: count },
    rollouts: { ...rollouts, [guid]: rollout },
  };
  if (was === undefined || was === count) return { ...state, seen };
  return { ...state, seen, news: { text: `someone scaled ${guid} from ${was} to ${count}`, at: now } };
}

/** Requests a plan for the current field values, unless it is already loaded or in flight. */
function planned(spec: ActionSpec, state: ActionState, context: PageContext): Turn {
  const known: Turn = { page: pageOf(spec, state) };
  if (spec.plan === undefined || state.asking || state.work !== undefined || wrongField(spec, state) >= 0)
    return known;
  const ask = spec.plan(valuesOf(state), state.seen);
  // Some fields, such as a reason, do not change the plan.
  const wanted = ask === undefined ? 'none' : JSON.stringify(ask.input);
  const isSame = wanted === state.askedFor;
  // Discard a plan that was made for different input.
  if (spec.isPlannedLate === true && state.focus < spec.fields.length)
    return isSame ? known : { page: pageOf(spec, withoutPlan(state, '')) };
  if (isSame && (ask === undefined || !isOld(state, context))) return known;
  // If only the cluster changed, keep the old plan until the new one arrives.
  const next = isSame ? state : withoutPlan(state, wanted);
  if (ask === undefined) return { page: pageOf(spec, next) };
  const revision = context.status?.revision ?? 0;
  const asking = { ...next, asking: true, planned: { at: context.now, revision } };
  return { page: pageOf(spec, asking), effects: [{ ...ask, id: 'plan' }] };
}

const withoutPlan = (state: ActionState, askedFor: string): ActionState => ({
  ...state,
  askedFor,
  planProblem: '',
  seen: { ...state.seen, plan: undefined },
});

/** True if it is time to replan, because the cluster changed or the last request returned no plan. */
const isOld = ({ planned: last, planProblem }: ActionState, { now, status }: PageContext): boolean =>
  now - last.at >= replanMs && (planProblem !== '' || (status?.revision ?? 0) !== last.revision);

function answered(
  spec: ActionSpec,
  state: ActionState,
  event: Extract<PageEvent, { kind: 'answer' | 'failed' }>,
  context: PageContext,
): Turn {
  if (event.id !== 'plan') return worked(spec, state, event, context);
  const over = { ...state, asking: false, planned: { ...state.planned, at: context.now } };
  const without = (planProblem: string): Turn =>
    planned(spec, { ...over, planProblem, seen: { ...state.seen, plan: undefined } }, context);
  if (event.kind === 'failed') return without(problemText(event.error));
  const read = planSchema.safeParse(event.value);
  if (!read.success) return without('the server returned no plan');
  const { plan: before } = state.seen;
  const isNews = before !== undefined && outcomeOf(before) !== outcomeOf(read.data);
  const news = { text: 'the cluster changed, so the plan was updated', at: context.now };
  const next = { ...over, planProblem: '', seen: { ...state.seen, plan: read.data } };
  const wider = spec.becomes?.(read.data);
  if (wider !== undefined) return planned(wider, withLastField(wider, next), context);
  const focus = focusAfter(spec, state, next);
  return planned(spec, { ...next, focus, ...(isNews ? { news } : {}) }, context);
}

/** Adds the new field, and focuses it if the focus was past the fields, so Enter cannot confirm it unseen. */
function withLastField({ fields }: ActionSpec, state: ActionState): ActionState {
  const { id = '', initial = '' } = fields.at(-1) ?? {};
  const editors = { ...state.editors, [id]: lineEditor(initial) };
  return { ...state, editors, fresh: [...state.fresh, id], focus: Math.min(state.focus, fields.length - 1) };
}

/** A new plan may require typing a name to confirm. If so, focus that input instead of Cancel. */
const focusAfter = (spec: ActionSpec, before: ActionState, after: ActionState): number => {
  const isAsked = wantedName(spec, before) === undefined && wantedName(spec, after) !== undefined;
  return isAsked && before.focus > spec.fields.length ? spec.fields.length : before.focus;
};

/** A key for comparing plans. It ignores which of two equivalent cells an instance is placed on. */
const outcomeOf = ({ moves, stops, unplaced }: NonNullable<Seen['plan']>): string =>
  JSON.stringify([moves.length, stops.length, unplaced.map(({ guid, index }) => [guid, index])]);

function begin(spec: ActionSpec, state: ActionState): Turn {
  const calls = spec.act(valuesOf(state), state.seen).map((each, at) => ({ ...each, id: `do${at}` }));
  if (calls.length === 0) return finished(spec, state);
  const started = Math.min(callsMax, calls.length);
  const work: Work = { calls, started, ended: 0, failures: [] };
  return { page: pageOf(spec, { ...state, work, refusals: undefined }), effects: calls.slice(0, started) };
}

function worked(
  spec: ActionSpec,
  state: ActionState,
  event: Extract<PageEvent, { kind: 'answer' | 'failed' }>,
  context: PageContext,
): Turn {
  const { work } = state;
  if (work === undefined) return { page: pageOf(spec, state) };
  // The displayed state was stale, so the server changed nothing. Plan again.
  if (event.kind === 'failed' && isOutdated(event.error) && work.calls.length === 1) {
    const news = { text: event.error.message, at: context.now };
    return planned(spec, { ...state, work: undefined, askedFor: '', news }, context);
  }
  const failures =
    event.kind === 'failed' ? [...work.failures, failureText(work, event.id, event.error)] : work.failures;
  const next = work.calls[work.started];
  const now: Work = {
    ...work,
    failures,
    ended: work.ended + 1,
    started: work.started + (next === undefined ? 0 : 1),
  };
  if (event.kind === 'answer' && now.ended === now.calls.length && failures.length === 0)
    return finished(spec, state, event.value);
  // If every call failed, let the operator correct the form. After a partial success, a retry would repeat the
  // successful calls.
  if (failures.length === now.calls.length && spec.fields.length > 0)
    return planned(spec, { ...state, work: undefined, refusals: failures, focus: 0, scroll: 0 }, context);
  const page = pageOf(spec, { ...state, work: now });
  return next === undefined ? { page } : { page, effects: [next] };
}

/** True if the LRP has changed since the plan was made. */
const isOutdated = ({ field }: ErrorBody): boolean => field === 'ifInstances' || field === 'ifDefinition';

/** Formats an error. With several calls, a prefix such as `web:` identifies the one that failed. */
function failureText({ calls }: Work, id: string, { message, hint }: ErrorBody): string {
  const said = hint === undefined ? message : `${message} (${hint})`;
  const name = calls.length > 1 ? nameOf(calls.find((each) => each.id === id)) : '';
  return name === '' ? said : `${name}: ${said}`;
}

/** The subject of a call, from its parameters. */
function nameOf(effect: Request | undefined): string {
  if (effect?.do !== 'call') return '';
  const { params = {} } = (effect.input ?? {}) as {
    readonly params?: { readonly guid?: string; readonly id?: string; readonly index?: number };
  };
  const name = params.guid ?? params.id ?? '';
  return params.index === undefined ? name : instanceName(name, params.index);
}

function finished(spec: ActionSpec, state: ActionState, answer?: unknown): Turn {
  const text = spec.done(valuesOf(state));
  return {
    page: pageOf(spec, state),
    effects: [
      { do: 'close' },
      ...(text === '' ? [] : [{ do: 'flash', level: 'info', text } as const]),
      ...(spec.after?.(valuesOf(state), state.seen, answer) ?? []),
    ],
  };
}
