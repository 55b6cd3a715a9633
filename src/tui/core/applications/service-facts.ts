/** What the pages of an application say about its services. */
import type {
  ApplicationServiceView,
  ApplicationView,
} from '../../../api/applications/application-shapes.ts';
import type { Severity } from '../../../api/views/view-columns.ts';

/** One-shot instances that have completed are not missing. */
export const readyText = ({
  ready,
  wanted,
  completed,
}: Pick<ApplicationView, 'ready' | 'wanted' | 'completed'>): string =>
  wanted === completed ? '' : `${ready}/${wanted - completed}`;

/** A start that is on its way is no alarm. But nothing is well while no instance is ready. */
export const signOf = ({
  health,
  ready,
  wanted,
  completed,
}: Pick<ApplicationView, 'health' | 'ready' | 'wanted' | 'completed'>): Severity =>
  health === 'ok' && ready === 0 && wanted > completed ? 'warn' : health;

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
const isAmong = (mounted: readonly string[], name: string): boolean =>
  mounted.some((own) => name === own || name.startsWith(`${own}.`));

export const volumesOf = ({ volumes }: ApplicationView, service: ApplicationServiceView) =>
  volumes.filter(({ name }) => isAmong(service.volumes, name));
