/** Looks for data that exists only inside the containers of a migration with the user's own Docker access. */

import { projectInspectionMs } from '../../api/applications/compose-projects.ts';
import { findContainerData, findTaskData } from '../../api/applications/container-data.ts';
import { ignoreNotFound, messageOf } from '../../base/core/errors.ts';
import type { Container } from '../../compose/import/engine.ts';
import {
  containersToCheck,
  type Findings,
  refuseContainerData,
  tasksToCheck,
} from '../../compose/take-over/container-data.ts';
import { cellAt, type TakeOverFacts } from '../../compose/take-over/review.ts';
import type { Cli } from '../session/cli.ts';

/** Throws if data could be lost. With `--delete-data`, returns warnings for the plan instead. */
export async function checkContainerData(cli: Cli, facts: TakeOverFacts): Promise<string[]> {
  const engine = await cli.io.localEngine(cli.signal);
  const containers = containersToCheck(facts).map(({ container }) => container);
  const findings = await findContainerData(containers, engine.layer);

  const checkNode = async (node: string, ids: readonly string[]): Promise<Findings> => {
    const local: Container[] = [];
    for (const id of ids) {
      const container = await engine.get<Container>(`/containers/${id}/json`).catch(ignoreNotFound);
      if (container !== undefined) local.push(container);
    }
    return await (local.length > 0 ? findTaskData(local, engine.layer) : askAgent(cli, facts, node, ids));
  };
  const byNode = [...Map.groupBy(tasksToCheck(facts), ({ node }) => node)];
  const found = await Promise.all(
    byNode.map(([node, tasks]) =>
      checkNode(
        node,
        tasks.map(({ id }) => id),
      ),
    ),
  );
  cli.signal.throwIfAborted();
  return refuseContainerData(facts, Object.assign(findings, ...found));
}

/** A manager's engine cannot read the containers on other nodes. */
async function askAgent(
  cli: Cli,
  facts: TakeOverFacts,
  node: string,
  ids: readonly string[],
): Promise<Findings> {
  const unchecked = (failure: string): Findings =>
    Object.fromEntries(ids.map((id) => [id, { directories: [], failure }]));

  const cell = cellAt(facts, node);
  if (cell === undefined) return unchecked('no Skep agent is responding on that node');
  const params = { id: cell.cellId, project: facts.spec.name };
  return await cli.client
    .call('inspectComposeProject', { params }, { signal: cli.signal, deadlineMs: projectInspectionMs })
    .then(
      ({ data = {} }) => data,
      (error: unknown) => unchecked(messageOf(error)),
    );
}
