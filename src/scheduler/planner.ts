/**
 * Computes plans and placement explanations for the API, without changing anything. With 250,000 instances a plan takes
 * seconds on the thread that also handles heartbeats, so plans run in short steps, one at a time.
 */

import type { Clock } from '../base/clock.ts';
import { SkepError } from '../base/core/errors.ts';
import { inSlices } from '../base/slices.ts';
import type { Millis, ProcessGuid } from '../model/ids.ts';
import type { ClusterState } from '../store/core/state.ts';
import { type InstanceScores, scorePlacement } from './core/plan/placement-scores.ts';
import { type CellsOf, planSteps, type WhatIf } from './core/plan/plan.ts';
import type { PlanOutcome } from './core/plan/plan-text.ts';
import { type Shortfall, shortfallSteps } from './core/plan/shortfall.ts';
import { eligibleHosts, strandedAfterLoss } from './core/plan/stranded.ts';
import { commonHome } from './core/volumes/common-home.ts';
import { obstacleOn } from './core/volumes/volume-target.ts';

interface PlaceExplainer {
  readonly obstacleOn: typeof obstacleOn;
  readonly strandedAfterLoss: typeof strandedAfterLoss;
  readonly eligibleHosts: typeof eligibleHosts;
  readonly commonHome: typeof commonHome;
  standing(state: ClusterState, guid: ProcessGuid, index: number, now: Millis): InstanceScores | undefined;
  /** Rejects with the signal's reason if it is aborted. */
  shortfall(
    state: ClusterState,
    name: { readonly guid: string; readonly index?: number | undefined },
    clock: Clock,
    signal: AbortSignal,
  ): Promise<Shortfall | undefined>;
}

export function createExplainer(): PlaceExplainer {
  return {
    obstacleOn,
    strandedAfterLoss,
    eligibleHosts,
    commonHome,
    standing: scorePlacement,
    shortfall: (state, { guid, index }, clock, signal) =>
      inSlices(shortfallSteps(state, guid, index), clock, signal),
  };
}

interface WhatIfPlanner {
  /**
   * Throws `ResourceNotFound` for an unknown LRP, cell or zone, `Busy` while another plan is running, or the signal's
   * reason.
   */
  plan(state: ClusterState, request: WhatIf, clock: Clock, signal: AbortSignal): Promise<PlanOutcome>;
}

/** @param cellsOf keeps the cells up to date, so that the plan of an application need not count all instances */
export function createPlanner(cellsOf?: CellsOf): WhatIfPlanner {
  let isPlaying = false;
  return {
    async plan(state, request, clock, signal) {
      if (isPlaying) throw busy();
      isPlaying = true;
      try {
        return await inSlices(planSteps(state, request, clock.now(), cellsOf), clock, signal);
      } finally {
        isPlaying = false;
      }
    },
  };
}

function busy(): SkepError {
  const message = 'this server is busy computing another plan';
  return new SkepError('Busy', message, {
    hint: 'try again in 5 s, or use another server with --server HOST:PORT',
  });
}
