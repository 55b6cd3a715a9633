/** The keys of the pages of schedules: a part of the table in ../actions.ts. */

import type { Action } from '../action.ts';
import { ofRows } from '../page-groups.ts';

const pages = ofRows;

export const scheduleActions = {
  runJob: {
    hint: 'run now',
    help: 'Start a run of the schedule now; asks first',
    keys: ['r'],
    pages,
    changes: true,
  },
  pauseJob: {
    hint: 'pause',
    help: 'Start no more runs for now; asks first',
    keys: ['p'],
    pages,
    changes: true,
  },
  resumeJob: {
    hint: 'resume',
    help: 'Continue the paused schedule; asks first',
    keys: ['u'],
    pages,
    changes: true,
  },
} as const satisfies Readonly<Record<string, Action>>;
