/** The last lines of the plan of a Compose file, and of `skep up --check`. */
import type { Project } from '../../compose/read/project.ts';
import { cellSettingLines } from '../../compose/translate/cell-settings.ts';
import { hasNoPolicy } from '../../compose/translate/deploy.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import type { CellPresence } from '../../model/cell.ts';
import type { Cli } from '../cli.ts';

/** The defaults that differ from Compose on purpose. */
export function defaultLines(project: Project, { services }: ApplicationSpec): string[] {
  const isRestarted = services.some(
    ({ name, lrp }) => lrp.completes === 'may' && !lrp.noRestart && hasNoPolicy(project.services[name] ?? {}),
  );
  const ofSwarm = services.filter(
    ({ name, lrp }) => lrp.completes === undefined && hasNoPolicy(project.services[name] ?? {}),
  );
  return [
    services.length > 1 &&
      'Unlike Compose, Skep closes undeclared ports between services. To open one: expose: [PORT]',
    isRestarted &&
      'Unlike Compose, Skep restarts a failed instance that has no policy. To stop that: restart: "no"',
    services.some(({ lrp }) => lrp.noRestart) &&
      'Unlike Compose, Skep starts a service with restart: "no" again when its host is lost or restarts. For at most one run: deploy: {mode: replicated-job}',
    ofSwarm.length > 0 &&
      'Unlike Compose, Skep restarts a service with "deploy" after status 0 too. To stop that: restart: on-failure',
    services.some(({ lrp }) => !lrp.noRestart) &&
      'Unlike Compose, Skep makes a new container at each restart. To keep files, put them into a volume',
    services.length > 1 &&
      'The address of a service routes only to healthy instances, answers no ping, and may hide who dials it.',
    'Each container also gets the environment variables INSTANCE_INDEX, INSTANCE_GUID and CF_INSTANCE_*.',
  ].filter((line) => line !== false);
}

export const settingLines = (
  project: Project,
  spec: ApplicationSpec,
  cells?: readonly CellPresence[],
): string[] => cellSettingLines(project, spec, cells);

/** Only what no cell of the cluster allows yet. */
export async function missingSettings(
  { client, signal }: Cli,
  project: Project,
  spec: ApplicationSpec,
): Promise<string[]> {
  const { rows } = await client.call('listCells', { query: {} }, { signal });
  return settingLines(
    project,
    spec,
    rows.map(({ presence }) => presence),
  );
}
