/** What the pages of an application say about its services. */
import type { ApplicationServiceView, ApplicationView } from '../../../api/core/application-shapes.ts';
import type { Severity } from '../../../api/core/view-columns.ts';

/** One-shot instances that have completed are not missing. */
export const readyText = ({
  ready,
  wanted,
  completed,
}: Pick<ApplicationView, 'ready' | 'wanted' | 'completed'>): string =>
  wanted === completed ? '' : `${ready}/${wanted - completed}`;

export function instanceSeverity({
  state,
  presence,
  routable,
}: ApplicationServiceView['instances'][number]): Severity {
  if (state === 'COMPLETED') return 'idle';
  if (state === 'CRASHED' || presence === 'SUSPECT') return 'bad';
  return state === 'RUNNING' && routable && presence === 'ORDINARY' ? 'ok' : 'warn';
}

/** With a volume for each instance, `data` stands for `data.0`, `data.1` and so on. */
export const volumesOf = ({ volumes }: ApplicationView, service: ApplicationServiceView) =>
  volumes.filter(({ name }) => service.volumes.some((own) => name === own || name.startsWith(`${own}.`)));
