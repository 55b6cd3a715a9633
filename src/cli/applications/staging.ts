/** The client's part in creating, refreshing and removing a staging copy. */

import { randomBytes } from 'node:crypto';
import type { ApplicationView } from '../../api/applications/application-shapes.ts';
import { stagingRouteSchema } from '../../api/backups/app-restore-routes.ts';
import { volumeText } from '../../model/volume-use.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { wrongValue } from '../core/quantity.ts';
import { edgeInForce } from '../progress/in-force.ts';
import { shaCrypt } from '../routes/passwords.ts';
import { checkRequest } from '../session/check-request.ts';
import { type Cli, isMachineOutput, printData } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import { followApply } from './follow.ts';

/** Parses `HOST[=SERVICE:PORT]` and generates a password. Only its hash leaves this machine. */
export function stagingRoute(text: string) {
  const [, host = '', service, port] = /^([^=]*)(?:=([\w.-]+):(\d+))?$/.exec(text) ?? [];
  const password = randomBytes(12).toString('hex');
  const { data: route } = stagingRouteSchema.safeParse({
    host: host.toLowerCase(),
    hash: shaCrypt(password, randomBytes(8).toString('hex')),
    target: service === undefined ? undefined : { service, port: Number(port) },
  });
  if (route === undefined)
    throw wrongValue('--route', text, 'a hostname, such as staging.example.com, or HOST=SERVICE:PORT');
  return { route, password };
}

const volumesOf = async (cli: Cli, domain: string) =>
  (await cli.client.call('listVolumes', { query: { domain } }, cli)).rows;

/** Each refresh would otherwise leave a full copy on the disk. */
export async function deleteOldCopies(cli: Cli, domain: string, names: readonly string[]): Promise<void> {
  for (const { name, sets } of await volumesOf(cli, domain))
    for (const { id, kind } of names.includes(name) ? sets : [])
      if (kind === 'aside')
        await cli.client.call('removeVolume', { params: { domain, name }, query: { set: id } }, cli);
}

/** The record goes last, so that the data stays isolated if the command is interrupted. Returns the exit status. */
export async function removeStaging(
  cli: Cli,
  view: ApplicationView,
  { plan, timeout }: { readonly plan: boolean; readonly timeout: number },
): Promise<number> {
  const { name, copyOf, services, addresses } = view;
  const params = { name };
  const volumes = view.volumes.map((volume) => volumeText({ domain: name, name: volume.name }));
  const data = volumes.length === 0 ? '' : ` and delete its data in ${volumes.join(', ')}`;
  if (plan) {
    await checkRequest(cli, 'removeApplication', { params, query: {} });
    const removed = { name, services: services.map(({ guid }) => guid), addresses, deletedVolumes: volumes };
    if (isMachineOutput(cli)) await printData(cli, removed);
    else cli.print(`This would remove ${name}, a copy of ${copyOf},${data || ' which has no volumes'}.`);
    return exitCodes.changes;
  }
  await confirm(cli, `Remove ${name}, a copy of ${copyOf}${data && `,${data}`}?`);

  const takeDown = async (forget: boolean): Promise<number> => {
    const { id } = await cli.client.call(
      'removeApplication',
      { params, query: { forget: String(forget) } },
      cli,
    );
    const quiet = forget ? { ...cli, note: () => undefined } : cli;
    return id === undefined
      ? exitCodes.done
      : await followApply(quiet, name, id, { detach: false, timeout, isDown: true });
  };
  const stopped = await takeDown(false);
  if (stopped !== exitCodes.done) return stopped;

  for (const { name: volume, id } of await volumesOf(cli, name))
    await cli.client.call(
      'removeVolume',
      { params: { domain: name, name: volume }, query: { ifId: id } },
      cli,
    );
  const forgotten = await takeDown(true);
  if (forgotten !== exitCodes.done) return forgotten;

  cli.note(`Removed ${name}. ${copyOf} was not changed.`);
  return addresses.length > 0 ? await edgeInForce(cli, { revokes: true }) : exitCodes.done;
}
