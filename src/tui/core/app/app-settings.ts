/** Settings that a key or a command switches on and off. */

import type { Settings } from '../page.ts';
import { type AppModel, flashed } from './app-model.ts';

export function withSettings(model: AppModel, change: Partial<Settings>): AppModel {
  return { ...model, settings: { ...model.settings, ...change } };
}

export function switchTimes(model: AppModel): AppModel {
  const times = ({ age: 'local', local: 'utc', utc: 'age' } as const)[model.settings.times];
  return flashed(withSettings(model, { times }), 'info', `times: ${times}`);
}

export function switchReadOnly(model: AppModel): AppModel {
  const readOnly = !model.settings.readOnly;
  const text = readOnly ? 'read-only mode is on: changes are disabled' : 'read-only mode is off';
  return flashed({ ...model, settings: { ...model.settings, readOnly } }, 'info', text);
}

/** The mouse is off by default so that the terminal's text selection works. */
export function switchMouse(model: AppModel): AppModel {
  const mouse = model.settings.mouse !== true;
  const next = { ...model, settings: { ...model.settings, mouse } };
  if (!mouse) return flashed(next, 'info', 'mouse disabled');
  return flashed(next, 'info', 'mouse enabled', 'hold Shift to select text');
}
