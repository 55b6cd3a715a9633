/** The notes printed at the end of a Compose plan and of `skep up --check`. */

import { someOf } from '../../base/core/text.ts';
import type { Project } from '../../compose/read/project.ts';
import { cellSettingLines } from '../../compose/translate/cell-settings.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import type { CellPresence } from '../../model/cell.ts';
import { bindsAsVolumesLine, convertibleBinds } from '../../model/convertible-binds.ts';
import type { Cli } from '../session/cli.ts';

/** Suggests volumes in place of writable bind mounts. With failover, the plan's warnings already do so. */
export function bindMountLines({ services, volumes, failover }: ApplicationSpec): string[] {
  const paths = convertibleBinds(services.map(({ lrp }) => lrp));
  if (paths.length === 0 || failover) return [];

  const line = bindsAsVolumesLine([...volumes.flatMap(({ hostPath }) => hostPath ?? []), ...paths]);
  return [
    `${someOf(paths, 3)} cannot move or fail over to another host. To store the data in volumes, add this top-level key: x-skep: {${line}}`,
  ];
}

export const settingLines = (
  project: Project,
  spec: ApplicationSpec,
  cells?: readonly CellPresence[],
): string[] => cellSettingLines(project, spec, cells);

/** Lists only the settings that no cell provides yet. */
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
