/** Detects systemd. */
import { existsSync } from 'node:fs';

/** Whether systemd runs this process as a unit. Then it can run the agent's helpers too. */
export const isUnderSystemd = (): boolean =>
  existsSync('/run/systemd/system') && process.env['INVOCATION_ID'] !== undefined;
