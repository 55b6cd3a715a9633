/** Expands short service names to full names before a command runs in an application's directory. */

import { SkepError } from '../../base/core/errors.ts';
import { lrpNameOf } from '../../model/application-names.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { meaningAmong, type NamePlaces, splitName } from '../core/short-names.ts';
import { type Command } from '../parsing/command.ts';
import { type Cli, runOnce } from '../session/cli.ts';
import type { CliProcess, Exit } from '../terminal/io.ts';
import { applicationHere } from './application-here.ts';
import { applicationIfAny } from './find-application.ts';
import { listLrps, listTasks } from './lookup.ts';

export async function completeNames(host: CliProcess, command: Command, places: NamePlaces): Promise<void> {
  let exit: Exit = 0;
  const setExit = (code: Exit): void => {
    exit = code;
  };
  await runOnce({ ...host, setExit }, command, (cli) => rewrite(cli, command, places), {
    moreFormats: ['jsonl'],
  });
  if (exit !== 0) throw new SkepError('Cancelled', 'interrupted');
}

async function rewrite(cli: Cli, command: Command, places: NamePlaces): Promise<undefined> {
  const application = await applicationHere(cli);
  if (application === undefined) return;
  const services = namesOf((await listLrps(cli, application)).map(({ desired }) => desired));
  const complete = async (word: unknown): Promise<unknown> => {
    if (Array.isArray(word)) return await Promise.all(word.map(complete));
    const [name, rest] = (typeof word === 'string' && splitName(word, places)) || [];
    const whole = lrpNameOf(application, name ?? '');
    if (name === undefined || !services.includes(whole)) return word;
    if (command.name() === 'top' && name === 'cells') return word;
    const other = await otherMeaning(cli, name, places);
    if (other !== undefined && other !== whole) {
      cli.note(`${name} refers to ${other}. For the service in this directory, use ${whole}.`);
      return word;
    }
    // Programs connect using the short name, so keep it and only supply the application.
    if (command.name() === 'why' && rest?.startsWith(':')) {
      command.setOptionValue('from', command.getOptionValue('from') ?? application);
      return word;
    }
    if (other === undefined) command.setOptionValue('isShortName', true);
    return `${whole}${rest}`;
  };
  const args: unknown[] = command.processedArgs;
  for (const at of args.keys())
    if (places.needsColon || at === places.argument) args[at] = await complete(args[at]);
  for (const flag of places.flags ?? [])
    command.setOptionValue(flag, await complete(command.getOptionValue(flag)));
}

const namesOf = (lrps: readonly DesiredLrp[]): string[] =>
  lrps.flatMap(({ guid, domain, sidecars = [] }) => [
    guid,
    ...sidecars.map(({ name }) => lrpNameOf(domain, name)),
  ]);

/** Describes what the name would refer to outside this directory. */
async function otherMeaning(
  cli: Cli,
  name: string,
  { also = [], isWhole }: NamePlaces,
): Promise<string | undefined> {
  const { client, signal } = cli;
  if (
    also.includes('application') &&
    /^[a-z0-9][a-z0-9_-]*$/.test(name) &&
    (await applicationIfAny(cli, name))
  )
    return `the application ${name}`;
  if (also.includes('event')) {
    const { rows } = await client.call('listEvents', { query: { subject: name, limit: 1 } }, { signal });
    return rows.length === 0 ? undefined : 'another resource in the event log';
  }
  const lrp = meaningAmong(
    name,
    (await listLrps(cli)).map(({ desired }) => desired.guid),
  );
  if (lrp === name) return `the service ${name}`;
  if (lrp !== undefined && !isWhole) return lrp;
  const tasks = also.includes('task') ? await listTasks(cli) : [];
  const task = meaningAmong(
    name,
    tasks.map(({ guid }) => guid),
  );
  return task && `the task ${task}`;
}
