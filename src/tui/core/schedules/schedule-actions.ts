/** The keys of the pages of schedules: a part of the table in ../actions.ts. */

import { change } from '../action.ts';

export const scheduleActions = {
  runJob: change(['X'], 'run now', 'Run the scheduled job now; asks first'),
  pauseJob: change(['Z'], 'pause', 'Pause the schedule; asks first'),
  resumeJob: change(['u'], 'resume', 'Resume the schedule; asks first'),
} as const;
