/** `skep rollback`: returns an LRP to an earlier definition, or an application to an earlier revision. */

import { SkepError } from '../../base/core/errors.ts';
import { rollBackApplication } from '../applications/revisions.ts';
import { formatAge } from '../core/format.ts';
import { serviceOrApplicationHere } from '../names/application-here.ts';
import { type KindFlags, withKindFlags } from '../names/find-application.ts';
import { requireWholeName } from '../names/lookup.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type PolicyFlags, policyOf, withPolicyFlags } from '../progress/policy-flags.ts';
import { sentencesOf } from '../progress/update-progress.ts';
import { type Cli, runCli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { rollBackWithData } from '../volumes/undo.ts';
import { carryOut } from './begin.ts';
import { definitionWith, earlierDefinition, type History, parseNumber, readHistory } from './definitions.ts';
import { steerUpdate } from './steer.ts';

type RollbackFlags = PolicyFlags & KindFlags & { readonly data?: boolean };

const manual = `
By default, a service rolls back to the most recent earlier version that did not fail. If
an update is in progress, it is cancelled and the service returns to the version it had
before. Instances are replaced as in 'skep update', and you can follow the progress from
another terminal with 'skep update --watch NAME'.

--data also restores the volumes from the snapshots taken before the update, which requires
stopping all instances. The newer data is kept as an old copy. Snapshots require XFS or
btrfs.

An application rolls back as a whole to its last working revision, including images, secrets
and routes. In this case, --timeout sets how long the command waits.

Examples:
  $ skep rollback web
  $ skep rollback db --data
  $ skep rollback web 6 --message "7 loses sessions"
  $ skep rollback web --plan
  $ skep rollback --app shop`;

export function rollbackCommand(host: CliProcess): Command {
  const command = new Command('rollback')
    .description('Rolls back a service to an earlier version, or an application to an earlier revision.')
    .usage('[OPTIONS] [NAME [NUMBER]]')
    .argument(
      '[name]',
      'service or application; omit it or use . for the application in the current directory',
    )
    .argument('[number]', "service version or application revision, as listed by 'skep history'", parseNumber)
    .option('--data', 'also restore volumes to their state before the update');
  // For an application, the flag is an ordinary timeout.
  withPolicyFlags(withKindFlags(command), '--ready-within, --timeout')
    .details(manual)
    .plannable()
    .action((name: string | undefined, number: number | undefined, flags: RollbackFlags) =>
      runCli(host, command, (cli) => rollBack(cli, name, number, flags)),
    );
  return withGlobals(command);
}

async function rollBack(
  cli: Cli,
  typed: string | undefined,
  number: number | undefined,
  flags: RollbackFlags,
): Promise<number> {
  if (flags.data === true && flags.noSnapshot === true)
    throw new SkepError('InvalidRequest', '--no-snapshot cannot be used with --data', {
      hint: 'remove --no-snapshot',
    });
  const name = await serviceOrApplicationHere(cli, typed, flags);
  if (typeof name !== 'string') return await rollBackApplication(cli, name, number, flags);
  const history = await readHistory(cli, name);
  const { desired, rollout } = history.lrp;
  const { guid, generation } = desired;
  requireWholeName(name, guid);
  if (flags.data === true) return await rollBackWithData(cli, guid, number, flags);
  const goesOn = rollout?.to !== undefined && rollout.endedAt === undefined;
  const isUndone = goesOn && (number === undefined || number === rollout.from);
  if (isUndone && flags.plan === true) {
    return await carryOut(
      cli,
      guid,
      { to: rollout.from, takeOver: true, noSnapshot: flags.noSnapshot },
      flags,
    );
  }
  if (isUndone) {
    if (rollout.phase === 'paused')
      for (const line of sentencesOf(rollout.data ?? '')) if (line) cli.warn(line);
    await confirm(
      cli,
      `${guid} is being updated to version ${rollout.to}. Roll back to version ${rollout.from}?`,
    );
    return await steerUpdate(cli, guid, 'abort', detached(flags));
  }
  const target = number ?? earlierDefinition(history, generation).number;
  tellTarget(cli, history, target);
  return await carryOut(cli, guid, { to: target, ...policyOf(flags) }, flags);
}

const detached = ({ detach }: PolicyFlags) => (detach === undefined ? {} : { detach });

/** Throws `ResourceNotFound`, or `InvalidRequest` if the target is already the current definition. */
function tellTarget(cli: Cli, history: History, number: number): void {
  const { by, at, message, failed, isWanted } = definitionWith(history, number);
  const { guid } = history.lrp.desired;
  if (isWanted && history.lrp.rollout?.endedAt !== undefined) {
    throw new SkepError('InvalidRequest', `${guid} is already running version ${number}`, {
      hint: `to list earlier versions: skep history ${guid}`,
    });
  }
  const said = message === '' ? '' : `, "${message}"`;
  const age = formatAge(at, cli.io.clock.now());
  cli.note(`Version ${number} was created ${age} ago by ${by === '' ? 'an unknown user' : by}${said}.`);
  if (failed !== undefined) cli.warn(`It failed previously: ${failed.text}`);
}
