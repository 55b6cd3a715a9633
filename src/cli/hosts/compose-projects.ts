/** The unmanaged Compose projects in `skep host show`. */

import { type ComposeProject, composeProjectText } from '../../api/applications/compose-projects.ts';
import type { CellView } from '../../api/workloads/row-shapes.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { Cli } from '../session/cli-parts.ts';

/** Only warns on failure, so that the command still works for a host whose engine is down. */
export async function fetchComposeProjects(
  cli: Cli,
  { presence }: CellView,
): Promise<ComposeProject[] | undefined> {
  try {
    return (await cli.client.call('listComposeProjects', { params: { id: presence.cellId } }, cli)).rows;
  } catch (error) {
    cli.signal.throwIfAborted();
    cli.warn(`Warning: cannot list Compose projects: ${messageOf(error)}`);
    return undefined;
  }
}

export function composeProjectLines(projects: readonly ComposeProject[] = []): string[] {
  if (projects.length === 0) return [];
  return [
    '',
    'Unmanaged Compose projects',
    ...projects.map((one) => `  ${composeProjectText(one)}${one.directory ? ` in ${one.directory}` : ''}`),
    "  To migrate one, run 'skep up --take-over' with its Compose file.",
  ];
}
