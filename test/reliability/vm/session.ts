/** Rows that share the host in QEMU. */
import type { Playable } from '../definition.ts';
import { outputOf } from './host.ts';
import { installed } from './rows.ts';

let isInstalled = false;

/** Row 55 makes the host and installs Skep, so the first row of a process plays it too. */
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
