/** Logs each change of a container's health once, and the output of a failed check when it is new. */

import type { Log } from '../../base/log.ts';
import { type Health, lastOutput } from '../core/health.ts';

export function logHealth(log: Log, instance: string, before: Health, after: Health): void {
  const fields = { instance, output: lastOutput(after) };
  if (before.phase !== after.phase && after.phase === 'healthy') log.info('instance.healthy', fields);
  else if (before.routable !== after.routable && after.phase === 'healthy') {
    log.info(after.routable ? 'instance.ready' : 'instance.not_ready', fields);
  } else if (fields.output !== undefined && fields.output !== lastOutput(before)) {
    log.info('instance.check_failed', fields);
  }
}
