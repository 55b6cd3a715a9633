/** The API routes allowed in a drill. A drill holds a live cluster's secrets, so unreviewed routes are denied. */
import { paths } from '../../../api/paths.ts';
import { SkepError } from '../../../base/core/errors.ts';
import type { Right } from '../../../model/identity.ts';
import { isDrill } from '../../../model/recovery.ts';

type Name = keyof typeof paths;

/** Routes with these rights are read-only or used internally between hosts. */
const openRights: readonly Right[] = ['none', 'read', 'host', 'server', 'cell'];

/** None of these changes a container's permissions or makes a host contact an address that the restore would not. */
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
