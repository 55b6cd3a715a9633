/** Scenarios that share the host in QEMU. */
import type { Playable } from '../definition.ts';
import { outputOf } from './host.ts';
import { installed } from './rows.ts';

let isInstalled = false;

/** Scenario 55 creates the host and installs Skep, so it also runs before the first scenario in each process. */
export const withInstalledVm = (row: Playable): Playable => ({
  ...row,
  async play(notes, seed) {
    try {
      if (!isInstalled && row !== installed) await installed.play(notes, seed);
      isInstalled = true;
      await row.play(notes, seed);
    } catch (error) {
      notes.say(await outputOf('journalctl -u skep -n 20 -o cat'));
      throw error;
    }
  },
});
