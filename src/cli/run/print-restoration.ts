/** Prints what a restore did, and what the operator must type next. */

import { plural } from '../../base/core/text.ts';
import type { AgentConfig } from '../../daemon/core/agent-config.ts';
import { howToSetAgain, namesText } from '../../daemon/core/sealed-values.ts';
import type { Restoration } from '../../daemon/restore.ts';
import { withPort } from '../../model/address.ts';
import { serversRejoinMs } from '../../model/quorum.ts';
import { type Cli, printData } from '../cli.ts';
import { formatAge, formatDuration } from '../core/format.ts';

interface RejoinOptions {
  /** Settings of the server that has the state. */
  readonly config: AgentConfig;
  /** Names of the other servers that the cluster had. */
  readonly others: readonly string[];
}

/** The commands, in the order in which to type them. */
export function rejoinLines({ config, others }: RejoinOptions): string[] {
  const own = withPort(config.address, config.ports.api);
  // In YAML a bracket would begin a list.
  const api = own.startsWith('[') ? `'${own}'` : own;
  const start = [
    '',
    'Start the agent here. The cells come back by themselves and adopt what runs:',
    '  systemctl start skep',
  ];
  if (others.length === 0) return start;
  return [
    ...start,
    '',
    `Then type this on ${others.join(', ')}, one host after the other, if it should be a server again:`,
    '  systemctl stop skep',
    `  mv ${config.dataDir}/etcd ${config.dataDir}/etcd.old`,
    `  # in /etc/skep/agent.yaml:  join: [${api}]`,
    '  systemctl start skep',
    '',
    'These lines are not for a new host. Add that with: skep host add USER@HOST',
    `For the next ${formatDuration(serversRejoinMs)} the cluster makes no other host a server in their place.`,
  ];
}

const trustWarnings = {
  open: 'this backup is from the middle of a CA rotation. If that has finished since, the other hosts trust only the new CAs. Then finish it again before you start the other servers: skep cert rotate-ca finish',
  replaced:
    'the CAs were replaced after this backup, and its old ones count again. Each other host must move its directory pki away and join with a new token, and each user needs a new context. Then replace the CAs again: skep cert rotate-ca start',
};

export async function printRestoration(cli: Cli, config: AgentConfig, done: Restoration): Promise<void> {
  const { backup, records, leftOut, servers, skipped, unreadable, movedTo, restored } = done;
  const others = servers.filter((name) => name !== config.name);
  if (done.trustNote !== undefined) cli.warn(trustWarnings[done.trustNote]);
  if (cli.format !== 'table') {
    const { header, path } = backup;
    const data = { file: path, header, records, leftOut, skipped, unreadable, movedTo, restored, others };
    return await printData(cli, data);
  }
  const age = formatAge(backup.header.at, restored.at);
  cli.print(
    `${plural(records, 'record')} restored${onPurpose(leftOut)}. The state is ${age} old (revision ${backup.header.revision}).`,
  );
  for (const { key, reason } of skipped) cli.print(`left out: ${key}: ${reason}`);
  if (unreadable.length > 0) {
    cli.print(`This host has no key for ${namesText(unreadable)}.`);
    cli.print(`New containers that need them cannot start. Set them again: ${howToSetAgain}`);
  }
  if (movedTo !== undefined) cli.print(`The old store is now in ${movedTo}`);
  const until = new Date(restored.keepUntil).toISOString();
  cli.print(`Containers that started after the backup run on until ${until}. To see them: skep events`);
  cli.print('Users who were added after the backup are locked out. Add them again: skep user add');
  for (const line of rejoinLines({ config, others })) cli.print(line);
}

function onPurpose(leftOut: Restoration['leftOut']): string {
  const count = Object.values(leftOut).reduce((sum, one) => sum + one, 0);
  return count === 0 ? '' : `; ${count} left out on purpose (${Object.keys(leftOut).sort().join(', ')})`;
}
