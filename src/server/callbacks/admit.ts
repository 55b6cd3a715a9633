/** Rejects a callback that could never be sent. */
import { SkepError } from '../../base/core/errors.ts';
import { hostHas } from '../../model/host-features.ts';
import type { TaskSpec } from '../../model/task.ts';
import type { ClusterState } from '../../store/core/state.ts';

export function admitCallback(state: ClusterState, task: TaskSpec): void {
  const { completionCallbackUrl: url, secrets = [], files = [] } = task;
  if (url === undefined) return;
  const refuse = (message: string, hint: string): never => {
    throw new SkepError('InvalidRequest', message, { field: 'completionCallbackUrl', hint });
  };
  const hasReference = [...secrets, ...files].some(
    ({ ref }) => ref !== undefined && url.includes(`\${${ref}}`),
  );
  if (!hasReference && (!URL.canParse(url) || url.includes('${')))
    refuse('invalid callback URL', 'to include a secret, use ${KEY} and add --secret NAME,ref=KEY');
  if (task.interactive === true)
    refuse('an interactive task cannot have a callback', 'its result is returned to the attached client');
  if (task.networkMode === 'none')
    refuse(
      'a callback has the same network access as its task, and this task has no network',
      'enable networking for the task',
    );
  const cells = [...state.cells.values()];
  if (cells.length > 0 && !cells.some(({ value }) => hostHas(value, 'stepTools')))
    refuse(
      'callbacks require a static busybox, which is not installed on any host',
      'apt-get install busybox-static',
    );
}
