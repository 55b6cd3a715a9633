/** Prints the result of a restore and the next steps. */

import { plural } from '../../base/core/text.ts';
import type { AgentConfig } from '../../daemon/core/agent-config.ts';
import { howToSetAgain, namesText } from '../../daemon/core/sealed-values.ts';
import type { Restoration } from '../../daemon/restore.ts';
import { withPort } from '../../model/address.ts';
import { serversRejoinMs } from '../../model/quorum.ts';
import { formatAge, formatDuration } from '../core/format.ts';
import { type Cli, printData } from '../session/cli.ts';

interface RejoinOptions {
  /** The configuration of the server that holds the restored state. */
  readonly config: AgentConfig;
  /** Names of the other servers that the cluster had. */
  readonly others: readonly string[];
}

/** Lists the commands to run, in order. */
export function rejoinLines({ config, others }: RejoinOptions): string[] {
  const own = withPort(config.address, config.ports.api);
  // Quote IPv6 addresses, since a bracket starts a list in YAML.
  const api = own.startsWith('[') ? `'${own}'` : own;
  const start = [
    '',
    'Start the agent on this host. The other hosts then reconnect automatically and resume managing their running containers:',
    '  systemctl start skep',
  ];
  if (others.length === 0) return start;
  return [
    ...start,
    '',
    `To add the other servers back, run this on ${others.join(', ')}, one host at a time:`,
    '  systemctl stop skep',
    `  mv ${config.dataDir}/etcd ${config.dataDir}/etcd.old`,
    `  # in /etc/skep/agent.yaml:  join: [${api}]`,
    '  systemctl start skep',
    '',
    'These steps do not apply to new hosts. To add one: skep host add USER@HOST',
    `For the next ${formatDuration(serversRejoinMs)}, the cluster will not promote other hosts to replace those servers.`,
  ];
}

const trustWarnings = {
  open: 'this backup was taken during a CA rotation. If the rotation has since finished, the other hosts trust only the new CAs. In that case, finish the rotation again before you start the other servers: skep cert rotate-ca finish',
  replaced:
    'the CAs were rotated after this backup was taken, so the restore reactivated the old CAs. On every other host, rename the pki directory and rejoin with a new token. Create a new context for each user. Then rotate the CAs again: skep cert rotate-ca start',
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
  for (const { key, reason } of skipped) cli.print(`skipped: ${key}: ${reason}`);
  if (unreadable.length > 0) {
    cli.print(`This host cannot decrypt ${namesText(unreadable)}.`);
    cli.print(
      `New containers that need these values cannot start until you set the values again: ${howToSetAgain}`,
    );
  }
  if (movedTo !== undefined) cli.print(`The previous cluster state was moved to ${movedTo}`);
  const until = new Date(restored.keepUntil).toISOString();
  cli.print(
    `Containers started after the backup was taken will be stopped at ${until}. To list them: skep events`,
  );
  cli.print('Users added after the backup no longer have access. Add them again: skep user add');
  for (const line of rejoinLines({ config, others })) cli.print(line);
}

function onPurpose(leftOut: Restoration['leftOut']): string {
  const count = Object.values(leftOut).reduce((sum, one) => sum + one, 0);
  return count === 0 ? '' : `; ${count} intentionally skipped (${Object.keys(leftOut).sort().join(', ')})`;
}
