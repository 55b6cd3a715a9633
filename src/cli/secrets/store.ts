/** Stores a new version of a secret or file and follows its rollout to the LRPs that use it. */
import type { SecretUserView, SecretView } from '../../api/secrets/secret-routes.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { type SecretId, secretText } from '../../model/secret-use.ts';
import { outdatedUserLines } from '../../wording/secrets/secret-text.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { follow } from '../progress/follow.ts';
import { type Cli, isMachineOutput, printData } from '../session/cli.ts';
import { watchUpdate } from '../updates/watch.ts';

export interface StoreFlags {
  readonly update: boolean;
  readonly detach?: boolean;
}

const pollMs = 250;
/** How long to wait for an update to start. The leader normally starts it within a second. */
const beginMs = 30_000;

export const requestFor = ({ kind, name }: SecretId) => ({ params: { name }, query: { kind } });

export const findSecret = ({ client, signal }: Cli, id: SecretId): Promise<SecretView> =>
  client.call('getSecret', requestFor(id), { signal });

/** Returns the exit status of the first LRP that failed to update, or 0. */
export async function store(
  cli: Cli,
  id: SecretId,
  value: { base64: string } | { from: number },
  { update, detach }: StoreFlags,
): Promise<number> {
  const request = { ...requestFor(id), body: { ...value, update } };
  const { version, isNew } = await cli.client.call('setSecret', request, { signal: cli.signal });
  if (isMachineOutput(cli)) await printData(cli, { ...id, version, isNew });
  else if (cli.format === 'name') cli.print(id.name);
  else if (isNew) cli.print(`${secretText(id)}: stored version ${version}`);
  else cli.print(`${secretText(id)}: version ${version} already has this value, so nothing was changed`);
  const { users } = await findSecret(cli, id);
  for (const { warning } of isNew ? users : []) if (warning) cli.warn(`Warning: ${warning}`);
  if (!isNew || !update) {
    for (const user of users) if (user.state === 'behind') tell(cli, id, user);
    return exitCodes.done;
  }
  let code: number = exitCodes.done;
  for (const user of users) {
    const own = detach === true ? tell(cli, id, user) : await reach(cli, id, user.guid);
    code ||= own;
  }
  if (code !== exitCodes.done) {
    cli.warn(
      `New services and tasks will use version ${version}. To undo this: skep ${id.kind} rollback ${id.name}`,
    );
  }
  return code;
}

async function reach(cli: Cli, id: SecretId, guid: string): Promise<number> {
  const user = await follow(cli, {
    what: `the update of ${guid}`,
    howToWatch: `skep update --watch ${guid}`,
    everyMs: pollMs,
    ask: async () => (await findSecret(cli, id)).users.find((one) => one.guid === guid),
    isDone: (now, waitedMs) => now?.state !== 'due' || waitedMs >= beginMs,
  });
  if (user === undefined) return exitCodes.done;
  // The result is already on stdout, so send progress to stderr.
  const watching: Cli = { ...cli, format: 'table', print: cli.note };
  if (user.state === 'updating')
    return await watchUpdate(watching, guid as ProcessGuid, { id: user.update ?? '' });
  if (user.state !== 'due') return tell(cli, id, user);
  cli.warn(`The update of ${guid} has not started yet. Skep will keep retrying. For details: skep status`);
  return exitCodes.failed;
}

function tell(cli: Cli, id: SecretId, user: SecretUserView): number {
  const { guid, state } = user;
  if (state === 'behind') {
    for (const line of outdatedUserLines(id, user)) cli.warn(line);
    return exitCodes.failed;
  }
  const watch = `To follow the update: skep update --watch ${guid}`;
  const lines = {
    current: `${guid} is using the new version.`,
    signal: `${guid}: updating the mounted file and sending the configured signal to its containers.`,
    due: `${guid} will be updated. ${watch}`,
    updating: `${guid} is being updated. ${watch}`,
    queued:
      user.why !== undefined
        ? `${guid} will use the new version on its next run, because ${user.why}.`
        : `${guid} will be updated after its current update or restart. ${watch}`,
    task: `Task ${guid} will continue to use the version it started with.`,
  };
  cli.note(lines[state]);
  return exitCodes.done;
}
