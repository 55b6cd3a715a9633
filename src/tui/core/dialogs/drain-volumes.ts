/**
 * Moves the cells' volumes before starting the drain, so the drain deadline never stops an instance whose data is still
 * being copied.
 */

import type { RouteOutput } from '../../../api/endpoints.ts';
import type { Plan } from '../../../api/status/plan-shapes.ts';
import { progressText } from '../../../api/volumes/volume-copy-text.ts';
import type { VolumeView } from '../../../api/volumes/volume-routes.ts';
import { sizeText } from '../../../api/volumes/volume-text.ts';
import { volumeIdOf } from '../../../model/volume-use.ts';
import { type CallEffect, call, type Effect, type Page, type PageEvent, poll, type Turn } from '../page.ts';
import { problemText } from '../subject.ts';
import { isEscape, notePage, refusalPage } from './ask-first.ts';
import { type Line, say } from './plan-lines.ts';

export const movable = (plan: Plan | undefined) =>
  (plan?.volumes ?? []).flatMap(({ to, ...rest }) => (to === undefined ? [] : [{ to, ...rest }]));

export function volumeLines(plan: Plan | undefined, isMoved: boolean): readonly Line[] {
  const lines = (plan?.volumes ?? []).map(({ volume, from, to, bytes }): Line => {
    const name = `volume ${volume}${bytes === undefined ? '' : ` (${sizeText(bytes)})`}`;
    if (to === undefined) return { text: `${name} stays on ${from}: no other suitable host`, role: 'bad' };
    return isMoved
      ? { text: `${name} moves to ${to} first`, role: 'text' }
      : { text: `${name} stays on ${from}`, role: 'bad' };
  });
  return [...lines, ...say(isMoved ? 'Instances using these volumes are down during the final sync' : '')];
}

export interface MovesFirst {
  readonly title: string;
  readonly moves: ReturnType<typeof movable>;
  readonly drains: readonly CallEffect[];
  readonly done: string;
}

interface State extends MovesFirst {
  /** Pending calls. Unset until the first call is made. */
  readonly open?: readonly string[];
  /** Move job IDs by volume. */
  readonly jobs: Readonly<Record<string, string>>;
  readonly rows: readonly VolumeView[];
  readonly isDraining?: true;
  readonly problem?: string;
}

const everyMs = 1_000;

export const movesFirstDialog = (spec: MovesFirst): Page => pageOf({ ...spec, jobs: {}, rows: [] });

function standing({ rows, jobs }: State, volume: string) {
  const { job, ended } = rows.find(({ text }) => text === volume) ?? {};
  const end = ended?.['move'];
  return { job, end: end !== undefined && end.id === jobs[volume] ? end : undefined };
}

function pageOf(state: State): Page {
  const lines: Line[] = [
    ...say('The drain starts once these volumes have moved. Keep this dialog open until then.'),
    ...(state.problem ? [{ text: `may be stale: ${state.problem}`, role: 'bad' as const }] : []),
    ...state.moves.flatMap(({ volume, to }) => {
      const { job, end } = standing(state, volume);
      return say(`${volume} to ${to}: ${end?.outcome ?? (job ? progressText(job) : 'starting')}`);
    }),
  ];
  const wants = [poll('volumes', 'listVolumes', { query: {} }, everyMs)];
  return notePage(state.title, lines, (event) => turnOf(state, event), wants);
}

function turnOf(state: State, event: PageEvent): Turn {
  const { open, moves, jobs, isDraining } = state;
  if (isEscape(event)) {
    const text = isDraining
      ? 'the drain may have started'
      : 'the volume moves continue, but the drain was not started';
    return { page: pageOf(state), effects: [{ do: 'close' }, { do: 'flash', level: 'warn', text }] };
  }
  if (open === undefined) {
    const calls = moves.map(({ volume, to }) =>
      call(volume, 'moveVolume', { params: volumeIdOf(volume), body: { cell: to } }, true),
    );
    return asked(state, calls);
  }
  switch (event.kind) {
    case 'failed':
      return failed(state, problemText(event.error));
    case 'answer': {
      const { job } = (isDraining ? { job: '' } : event.value) as Pick<RouteOutput<'moveVolume'>, 'job'>;
      return next({
        ...state,
        open: open.filter((id) => id !== event.id),
        jobs: { ...jobs, [event.id]: job },
      });
    }
    case 'data': {
      const { data } = event;
      if (data.kind === 'broken') return next({ ...state, problem: data.error.message });
      if (data.kind !== 'answer') return next(state);
      return next({ ...state, problem: '', rows: (data.value as RouteOutput<'listVolumes'>).rows });
    }
    default:
      return { page: pageOf(state) };
  }
}

const asked = (state: State, calls: readonly CallEffect[]): Turn => ({
  page: pageOf({ ...state, open: calls.map(({ id }) => id) }),
  effects: calls,
});

const failed = ({ title, isDraining }: State, reason: string): Turn => ({
  page: refusalPage(
    title,
    `${isDraining ? 'The volumes were moved, but a drain failed' : 'The drain was not started. Other volume moves will continue'}: ${reason}`,
  ),
});

function next(state: State): Turn {
  const { open = [], moves, drains, done, isDraining } = state;
  const page = pageOf(state);
  if (open.length > 0) return { page };
  const finished: Effect[] = [{ do: 'close' }, { do: 'flash', level: 'info', text: done }];
  if (isDraining) return { page, effects: finished };
  const ends = moves.map(({ volume }) => ({ volume, end: standing(state, volume).end }));
  const bad = ends.find(({ end }) => end !== undefined && end.outcome !== 'done');
  if (bad !== undefined) return failed(state, `could not move ${bad.volume}: ${bad.end?.text}`);
  if (ends.some(({ end }) => end === undefined)) return { page };
  return asked(
    { ...state, isDraining: true },
    drains.map((one, at) => ({ ...one, id: `drain ${at}` })),
  );
}
