/** The line of `skep doctor` about alerts. A channel that fails is a problem, which has a line of its own. */
import { noChannelText, reachesNobody } from '../../api/alerts/alert-text.ts';
import { type Check, check } from '../../api/status/doctor-shapes.ts';
import type { Cli } from '../cli.ts';

const deadlineMs = 5_000;

/** Only a warning, because scripts rely on the exit status of a cluster without alerts. */
export async function alertChecks({ client, signal }: Cli): Promise<Check[]> {
  try {
    const { channels } = await client.call('listAlerts', {}, { signal, deadlineMs });
    return reachesNobody(channels) ? [check('alerts', 'warn', noChannelText, 'skep alert add URL')] : [];
  } catch {
    signal.throwIfAborted();
    // An older server has no alerts. Other checks say why a server does not answer.
    return [];
  }
}
