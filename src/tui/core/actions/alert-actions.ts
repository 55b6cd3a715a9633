/** The alerts page's actions, merged into the table in ../actions.ts. */
import { change } from './action.ts';

export const alertActions = {
  testChannel: change(['X'], 'test', 'Send a test message to the channel', ['alerts']),
  muteAlerts: change(['Q'], 'mute', 'Mute new alerts temporarily', ['alerts', 'problems']),
  newChannel: change(['+'], 'new', 'Add a channel', ['alerts']),
} as const;
