/** The keys of the pages of schedules: a part of the table in ../actions.ts. */

import { change } from '../action.ts';

export const scheduleActions = {
  runJob: change(['X'], 'run now', 'Start a run of the schedule now; asks first'),
  pauseJob: change(['Z'], 'pause', 'Start no more runs for now; asks first'),
  resumeJob: change(['u'], 'resume', 'Continue the paused schedule; asks first'),
} as const;
