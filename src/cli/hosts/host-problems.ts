/** Prints a host's problems below the output of `skep why` and `skep host show`. */

import { commandText } from '../../base/core/advice.ts';
import { groupsOfHost, problemGroups } from '../../wording/status/problem-groups.ts';
import { painted } from '../core/escape.ts';
import { groupLines } from '../core/problem-prose.ts';
import { type Cli, isMachineOutput } from '../session/cli.ts';

/** @param running the current command, which is pointless to suggest */
export async function printHostProblems(cli: Cli, host: string, running?: string): Promise<void> {
  if (isMachineOutput(cli) || cli.format === 'name') return;
  const { problemList } = await cli.client.call('status', {}, cli);
  for (const group of groupsOfHost(problemGroups(problemList), host)) {
    const ways = group.ways.filter(({ command = [] }) => commandText(command) !== running);
    for (const line of ['', ...groupLines({ ...group, ways }, cli.paint)]) cli.print(painted(line));
  }
}

/** Prints what a lost host's history cannot tell: that it is refused as too old, or that its applications are failing over. */
export async function printHostOutage(cli: Cli, host: string): Promise<void> {
  if (isMachineOutput(cli) || cli.format === 'name') return;

  const { problemList } = await cli.client.call('status', {}, cli);
  for (const { code, text, outage } of problemList.filter(({ subject }) => subject === host)) {
    if (code === 'cell.unsupported') cli.print(text);
    if (outage) cli.print(outage.headline);
  }
}
