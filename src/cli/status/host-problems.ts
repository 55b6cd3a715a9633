/** What is wrong with one host, below the answers of `skep why` and `skep host show`. */
import { groupsOfHost, problemGroups } from '../../api/status/problem-groups.ts';
import { type Cli, isData } from '../cli.ts';
import { painted } from '../core/escape.ts';
import { groupLines } from '../core/problem-prose.ts';

export async function printHostProblems(cli: Cli, host: string): Promise<void> {
  if (isData(cli) || cli.format === 'name') return;
  const { problemList = [] } = await cli.client.call('status', {}, cli);
  for (const group of groupsOfHost(problemGroups(problemList), host))
    for (const line of ['', ...groupLines(group, cli.paint)]) cli.print(painted(line));
}
