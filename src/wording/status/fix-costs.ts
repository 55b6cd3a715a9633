/** What each suggested fix costs. */
import { currentSpelling, type Way } from '../../base/core/advice.ts';

const replacesInstances = 'replaces its instances; some services have downtime';
const pausesContainers = 'may pause its containers';

/** Matched by command prefix and an optional flag. The first match applies. */
const costs: readonly (readonly [command: string, cost: string, flag?: string])[] = [
  ['alert test', 'sends a test alert'],
  ['backup now', 'may pause containers that use volumes'],
  ['cert rotate-ca', 'all hosts and users need new certificates'],
  ['host drain', 'moves its workloads; services with volumes have downtime during the final sync'],
  ['host reboot', 'the host is offline while it reboots'],
  ['host storage', 'reserves disk space; briefly stops services whose volumes are not in the pool yet'],
  ['host undrain', 'the host accepts workloads again'],
  ['restart', replacesInstances],
  ['resume', 'replaces the remaining instances'],
  ['rollback', 'replaces its instances; data is not rolled back'],
  ['schedule resume', 'scheduled runs start again'],
  ['schedule set', 'may change the job schedule'],
  ['server defrag', 'each server briefly stops responding'],
  ['sink test', 'sends a test log line'],
  ['update', replacesInstances],
  ['upgrade', 'restarts the agents; containers keep running'],
  ['volume backup-config', 'may change the backup schedule', '--schedule'],
  ['volume backup-config', 'may delete old backups', '--keep'],
  ['volume drill', 'may change the drill schedule', '--schedule'],
  ['volume drill', 'uses disk space for a test restore'],
  ['volume backup', pausesContainers],
  ['volume move', 'downtime during the final sync'],
  ['volume restore', 'loses data written since the backup'],
  ['volume standby', 'containers pause longer, and a failover loses more writes', '--pause-limit'],
  ['volume standby', 'a failover loses more writes', '--every'],
  ['volume standby', pausesContainers],
  ['volume use', 'its services start with the data in that copy'],
];

/** Undefined for manual steps and unknown commands, which must never be presented as free. */
export function fixCost({ command, loses, onlyReads }: Way): string | undefined {
  if (loses !== undefined) return `loses ${loses}`;
  if (onlyReads === true) return 'none';

  const line = `${currentSpelling(command ?? []).join(' ')} `;
  return costs.find(
    ([start, , flag]) => line.startsWith(`${start} `) && (!flag || command?.includes(flag)),
  )?.[1];
}
