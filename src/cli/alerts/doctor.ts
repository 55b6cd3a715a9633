/** The alert check in `skep doctor`. A failing channel is reported separately, as a problem. */

import { type Check, check } from '../../api/status/doctor-shapes.ts';
import { hasNoAlertChannel, noChannelText } from '../../wording/alerts/alert-text.ts';
import type { Cli } from '../session/cli.ts';

const deadlineMs = 5_000;

/** Only a warning, because scripts rely on the exit status of a cluster without alerts. */
export async function alertChecks({ client, signal }: Cli): Promise<Check[]> {
  try {
    const { channels } = await client.call('listAlerts', {}, { signal, deadlineMs });
    return hasNoAlertChannel(channels) ? [check('alerts', 'warn', noChannelText, 'skep alert add URL')] : [];
  } catch {
    signal.throwIfAborted();
    // Other checks report an unreachable server.
    return [];
  }
}
