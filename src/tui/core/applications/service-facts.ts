/** Service status helpers for the application pages. */
import type {
  ApplicationServiceView,
  ApplicationView,
} from '../../../api/applications/application-shapes.ts';
import type { Severity } from '../../../api/views/view-columns.ts';

/** A starting service is not an error, but shows a warning until an instance is ready. */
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
