/** Installs a five-host cluster with three servers and two cells. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Notes } from '../notes.ts';
import { hasSystemd, hosts, servers } from './cluster.ts';
import { loadTestImage } from './images.ts';
import { addHosts, useCheckout } from './laptop.ts';
import { releaseFile } from './releases.ts';
import { fileOn, must, rootOf } from './rig.ts';

const manual = new URL('../../../docs/start/install.md', import.meta.url);

/** Bare hosts are installed as the README says. The others have no sshd. */
export async function install(notes: Notes): Promise<void> {
  if (!hasSystemd('h1')) return installByHand(notes);
  await useCheckout();
  await addHosts(notes, hosts);
  await loadTestImage(hosts);
  const found = (await must('h1', 'skep server ls -q -o name')).trim().split('\n').sort().join();
  notes.holds('only the first three hosts are servers', found === servers.join(), found);
}

/** Runs the commands in the manual's "Install manually" section. */
export async function installByHand(notes: Notes): Promise<void> {
  const release = releaseFile();
  for (const host of hosts) {
    cpSync(release, fileOn(host, `root/${basename(release)}`));
    if (!hasSystemd(host)) writeFileSync(fileOn(host, 'etc/rig-boot.d/skep'), bootHook, { mode: 0o755 });
  }
  for (const { host, command: line } of manualCommands()) {
    // The manual mentions this flag below the commands.
    const command = hasSystemd(host) && line.startsWith('sh ') ? `${line} --install-docker` : line;
    notes.say(`${host}# ${command}`);
    await type({ host, command });
  }
}

/** Starts the agent at boot, in place of a service manager. */
export const bootHook = `#!/bin/sh
mkdir -p /run/skep
cd /
echo $$ >/run/skep/agent.pid
PATH=/opt/skep/current:$PATH
exec /opt/skep/current/node /opt/skep/current/skep.mjs agent --config /etc/skep/agent.yaml >>/var/log/skep/agent.log 2>&1
`;

interface TypedCommand {
  readonly host: string;
  readonly command: string;
}

/** The lines of the manual's block that begin with a host's prompt; host-a is h1 and so on. */
function manualCommands(): TypedCommand[] {
  const block =
    /## Install manually[\s\S]*?```sh\n([\s\S]*?)```/.exec(readFileSync(manual, 'utf8'))?.[1] ?? '';
  const typed = block.split('\n').flatMap((line) => {
    const match = /^host-([a-e])# (.*?)(?: {2,}#.*)?$/.exec(line);
    if (match === null) return [];
    return [{ host: `h${(match[1] as string).charCodeAt(0) - 96}`, command: match[2] as string }];
  });
  return [...typed, ...typed.flatMap(anotherCell)];
}

/** Repeats the fourth host's commands for the fifth. */
function anotherCell({ host, command }: TypedCommand): TypedCommand[] {
  if (command.endsWith(' host-d:')) return [{ host, command: command.replace('host-d:', 'host-e:') }];
  return host === 'h4' ? [{ host: 'h5', command: command.replace('10.0.0.14', '10.0.0.15') }] : [];
}

/** Runs one command. `scp FILE... HOST:` is emulated, because the hosts cannot log in to each other. */
async function type({ host, command }: TypedCommand): Promise<void> {
  const copy = /^scp (.*) host-([a-e]):$/.exec(command);
  if (copy === null) return void (await must(host, command));
  const to = `h${(copy[2] as string).charCodeAt(0) - 96}`;
  for (const file of (copy[1] as string).split(' ')) {
    cpSync(join(rootOf(host) ?? '', 'root', file), join(rootOf(to) ?? '', 'root', basename(file)));
  }
}
