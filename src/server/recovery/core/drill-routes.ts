/** What may be asked of a drill. It holds the secrets of a living cluster, so a route that nobody has judged is closed. */
import { paths } from '../../../api/paths.ts';
import { SkepError } from '../../../base/core/errors.ts';
import type { Right } from '../../../model/identity.ts';
import { isDrill } from '../../../model/recovery.ts';

type Name = keyof typeof paths;

/** These only look, or keep the hosts together. */
const openRights: readonly Right[] = ['none', 'read', 'host', 'server', 'cell'];

/** None of these changes what a container may do, or makes a host call an address that the restore does not. */
const openRoutes: readonly Name[] = [
  'continueRecovery',
  'cancelVolumeJob',
  'retireInstance',
  'restart',
  'stopRestart',
  'labelCell',
  'createToken',
  'revokeToken',
  'addUser',
  'revokeUser',
];

export function refuseInDrill(clusterId: string, name: Name): void {
  if (!isDrill(clusterId)) return;
  const { method, right } = paths[name];
  if (method === 'GET' || openRights.includes(right) || openRoutes.includes(name)) return;
  throw new SkepError(
    'InvalidStateTransition',
    `cluster ${clusterId} was created for a restore drill, so this change is not allowed`,
    {
      hint: "you can use read-only commands, 'skep exec', 'skep forward' and 'skep restart'. To list your other clusters: skep ctx ls",
    },
  );
}
