/** Keys for the schedule pages. Part of the table in ../actions.ts. */

import { change } from './action.ts';

export const scheduleActions = {
  runJob: change(['X'], 'run now', 'Run the scheduled job now, after confirmation'),
  pauseJob: change(['Z'], 'pause', 'Pause the schedule after confirmation'),
  resumeJob: change(['u'], 'resume', 'Resume the schedule after confirmation'),
} as const;
