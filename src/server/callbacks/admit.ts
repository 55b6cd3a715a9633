/** Refuses a callback that could never be sent. */
import { SkepError } from '../../base/core/errors.ts';
import { capabilities, cellKnows } from '../../model/capabilities.ts';
import type { TaskSpec } from '../../model/task.ts';
import { refuseOlderHosts } from '../../store/core/older-hosts.ts';
import type { ClusterState } from '../../store/core/state.ts';

export function admitCallback(state: ClusterState, task: TaskSpec): void {
  const { completionCallbackUrl: url, secrets = [], files = [] } = task;
  if (url === undefined) return;
  const refuse = (message: string, hint: string): never => {
    throw new SkepError('InvalidRequest', message, { field: 'completionCallbackUrl', hint });
  };
  refuseOlderHosts(state, capabilities.callbacks);
  const hasReference = [...secrets, ...files].some(
    ({ ref }) => ref !== undefined && url.includes(`\${${ref}}`),
  );
  if (!hasReference && (!URL.canParse(url) || url.includes('${')))
    refuse('the callback is no valid URL', 'for a secret in it, write ${KEY} and add --secret NAME,ref=KEY');
  if (task.interactive === true) refuse('an interactive task has no callback', 'its client gets its end');
  if (task.networkMode === 'none')
    refuse('a callback reaches only what its task may reach, and this task has no network', 'give it one');
  const cells = [...state.cells.values()];
  if (cells.length > 0 && !cells.some(({ value }) => cellKnows(value, capabilities.stepTools)))
    refuse('no cell has the static busybox that a callback needs', 'apt-get install busybox-static');
}
