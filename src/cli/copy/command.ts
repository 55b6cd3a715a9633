/** `skep cp`: copies files between this machine and a container. */

import { isNotFound, SkepError } from '../../base/core/errors.ts';
import { formatBytes, plural } from '../../base/core/text.ts';
import { instanceName } from '../../model/instance-name.ts';
import { withSidecarName } from '../../model/sidecar-use.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { wrongValue } from '../core/quantity.ts';
import { parseTarget } from '../core/target.ts';
import { findLrp, listInstances } from '../names/lookup.ts';
import { pickAnyContainer } from '../names/pick-instance.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { confirmCopyInto } from '../volumes/mirror-warning.ts';
import { type Owner, parseOwner, parseRemote, type Remote } from './core/paths.ts';
import { Tally, withProgress } from './progress.ts';
import { copyIn, copyOut } from './transfer.ts';

interface Flags {
  readonly all?: boolean;
  readonly archive?: boolean;
  readonly followLink?: boolean;
  readonly chown?: string;
}

const manual = `
Specify the container path as NAME:PATH, NAME/INDEX:PATH, NAME:SIDECAR:/PATH or
task:NAME:PATH. NAME selects the running instance with the lowest index. Paths work as in
docker cp: if the destination is an existing directory, the source is copied into it, and
SOURCE/. copies only the contents. Use - to stream a tar archive through standard input or
output. If a local path contains a colon, write it as ./a:b.

Permissions, timestamps and links are preserved. Copied files are owned by root in the
container, or by you locally. Files copied outside a volume are lost when the service is
updated or moved. You can also copy from a Compose service that has stopped or completed. The
exit status is 9 if a file changed during the copy. This command requires the console role.

Examples:
  $ skep cp db:/var/lib/postgresql/data/pg_hba.conf .
  $ skep cp --chown 33:33 ./uploads/. web/1:/var/www/uploads
  $ skep cp web:proxy:/etc/nginx - | tar t
  $ tar c data | skep cp - web:/srv`;

export function copyCommand(host: CliProcess): Command {
  const command = new Command('cp')
    .description('Copies files and directories between this machine and a container.')
    .usage('[OPTIONS] SOURCE TARGET')
    .argument('<source>', 'local path, NAME:PATH or -')
    .argument('<target>', 'local path, NAME:PATH or -')
    .option('-a, --archive', 'preserve ownership; requires root when copying to this machine')
    .option('--all', 'copy into every instance of the service, as Compose does')
    .option('-L, --follow-link', 'if SOURCE is a symbolic link, copy what it points to')
    .option('--chown <uid:gid>', 'numeric user and group IDs for the files in the container')
    .details(manual)
    .action((source: string, target: string, flags: Flags) =>
      runCli(host, command, (cli) => copy(cli, source, target, flags)),
    );
  return withGlobals(command);
}

function refuse(message: string, hint?: string): never {
  throw new SkepError('InvalidRequest', message, { hint });
}

function sidesOf(cli: Cli, source: string, target: string): { remote: Remote; local: string; isIn: boolean } {
  const [from, to] = [parseRemote(source), parseRemote(target)];
  if (from !== undefined && to !== undefined)
    refuse(
      'copying between containers is not supported',
      `use a pipe: skep cp ${source} - | skep cp - ${to.name}:DIRECTORY`,
    );
  const remote =
    from ?? to ?? refuse('one of the paths must be in a container', 'use NAME:PATH, such as web:/srv');
  const [isIn, local] = from === undefined ? [true, source] : [false, target];
  if (remote.path === '' || local === '') refuse('path cannot be empty', `for example: ${remote.name}:/srv`);
  if (local === '-' && (isIn ? cli.io.stdin : cli.io.stdout).isTTY === true)
    refuse('cannot stream a tar archive to or from a terminal', 'specify a path, or use a pipe');
  if (local === '-' && !isIn && isMachineOutput(cli))
    refuse(`cannot write both a tar archive and ${cli.format} to standard output`);
  return { remote, local, isIn };
}

/** Returns undefined if each file keeps its owner. */
function ownerOf({ archive, chown }: Flags, isIn: boolean, local: string): Owner | undefined {
  if (chown !== undefined && (!isIn || local === '-' || archive === true))
    refuse('--chown only applies when copying into a container, and cannot be used with -a or a tar stream');
  if (chown !== undefined) {
    const owner = parseOwner(chown);
    if (owner === undefined) throw wrongValue('--chown', chown, 'a numeric UID:GID, such as 999:999');
    return owner;
  }
  if (archive !== true) return { uid: 0, gid: 0 };
  if (!isIn && local !== '-' && process.getuid?.() !== 0)
    refuse(
      '-a: preserving ownership on this machine requires root',
      'remove -a, or save a tar archive: skep cp NAME:PATH - > FILE',
    );
  return undefined;
}

async function copy(cli: Cli, source: string, target: string, flags: Flags): Promise<number> {
  const { remote, local, isIn } = sidesOf(cli, source, target);
  const owner = ownerOf(flags, isIn, local);
  if (flags.all && (!isIn || local === '-' || remote.name.includes('/')))
    refuse('--all copies local files into a service, so it cannot be used with NAME/INDEX or a tar stream');
  const container = await pickAnyContainer(cli, remote.name);

  if (flags.all && container.task !== true) {
    const { name } = parseTarget(container.target);
    let code: number = exitCodes.done;
    for (const index of new Set((await listInstances(cli, name)).map((one) => one.index))) {
      const instance = withSidecarName(instanceName(name, index), container.sidecar);
      code = Math.max(code, await copy(cli, source, `${instance}:${remote.path}`, { ...flags, all: false }));
    }
    return code;
  }

  if (isIn && container.task !== true && container.sidecar === undefined)
    await confirmCopyInto(cli, parseTarget(container.target).name, remote.path);

  const tally = new Tally();
  const transfer = {
    cli,
    container,
    remote: remote.path,
    local,
    owner,
    tally,
    followLink: flags.followLink === true,
  };
  const path = await withProgress(cli, tally, () => (isIn ? copyIn : copyOut)(transfer)).catch(
    async (error: unknown) => {
      if (container.task !== true && container.sidecar === undefined)
        await refuseStopped(cli, container.target, error);
      if (isIn || !isNotFound(error) || !/[*?]/.test(remote.path)) throw error;
      throw new SkepError(error.code, error.message, {
        hint: "'skep cp' does not support wildcards: copy the directory, or each file separately",
      });
    },
  );
  const instance = withSidecarName(container.target, container.sidecar);
  const [from, to] = isIn ? [local, `${instance}:${path}`] : [`${instance}:${remote.path}`, path];
  const { files, bytes, warnings } = tally;
  if (isMachineOutput(cli)) await printData(cli, { from, to, instance, files, bytes, warnings });
  else cli.note(`Copied ${plural(files, 'file')} (${formatBytes(bytes)}) from ${from} to ${to}`);
  if (isIn && container.task !== true && !remote.name.includes('/')) await tellOthers(cli, container.target);
  return tally.isPartial ? exitCodes.partial : exitCodes.done;
}

/**
 * Adds a hint for stopped services, since files in a volume often need fixing precisely when the service cannot start.
 */
async function refuseStopped(cli: Cli, instance: string, error: unknown): Promise<void> {
  if (!(error instanceof SkepError) || !['NotRunning', 'ResourceNotFound'].includes(error.code)) return;
  const { desired } = await findLrp(cli, parseTarget(instance).name);
  if (error.code !== 'NotRunning' && desired.instances > 0) return;
  if (!desired.mounts?.length || error.message.endsWith('not found in the container')) return;
  throw new SkepError(error.code, error.message, {
    hint: `to open a shell in a new container with the same volumes: skep task run -it --like ${instance} --entrypoint sh`,
  });
}

/** The copy has already succeeded, so an error here must not fail the command. */
async function tellOthers(cli: Cli, instance: string): Promise<void> {
  const [guid = ''] = instance.split('/');
  const count = new Set((await listInstances(cli, guid).catch(() => [])).map(({ index }) => index)).size;
  if (count > 1)
    cli.note(
      `${guid} has ${count} instances, but the files were only copied to ${instance}. To copy to all of them, add --all.`,
    );
}
