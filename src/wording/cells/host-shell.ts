/** Host shell errors, shared by the server, the cell and the terminal UI. */
import { SkepError } from '../../base/core/errors.ts';

const remedy =
  'set "hostShell: true" under "cell:" in the host\'s agent.yaml and restart the agent, or use ssh';

/** The cell's settings disable host shells. */
export function hostShellIsOff(cell: string): SkepError {
  const message = `host shells are disabled on ${cell}`;
  return new SkepError('Unauthorized', message, { field: 'cell', hint: remedy });
}

/** The error for a caller who lacks the `admin` and `console` roles needed for a host shell. */
export function mayNotEnterHost(cell: string): SkepError {
  return new SkepError('Unauthorized', `a host shell on ${cell} requires the admin and console roles`, {
    hint: "grant these roles with 'skep user add NAME --role admin --console', or run as root on a server: sudo skep",
  });
}
