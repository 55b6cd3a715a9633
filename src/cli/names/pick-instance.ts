/** Resolves the target instance or task for `exec`, `attach` and `console`, and opens a stream to it. */
import { isNotFound, messageOf, SkepError } from '../../base/core/errors.ts';
import { instanceName } from '../../model/instance-name.ts';
import { parseTarget, splitSidecar } from '../core/target.ts';
import type { Cli } from '../session/cli.ts';
import { findContainer, findLrp, findTask, listInstances } from './lookup.ts';

/**
 * Uses the given index or the lowest running one. If none is running, picks one anyway so that the server can explain
 * why.
 */
export async function pickInstance(cli: Cli, text: string): Promise<string> {
  const { name, index } = parseTarget(text);
  return await instanceOf(cli, (await findLrp(cli, name)).desired.guid, index);
}

/** Like `pickInstance`, but also accepts `NAME:SIDECAR` and `NAME/INDEX:SIDECAR`. */
async function pickContainer(cli: Cli, text: string): Promise<{ target: string; sidecar?: string }> {
  const [rest, typed] = splitSidecar(text);
  const { name, index } = parseTarget(rest);
  const found = await findContainer(cli, name);
  const sidecar = typed ?? found.sidecar;
  return {
    target: await instanceOf(cli, found.view.desired.guid, index),
    ...(sidecar !== undefined && { sidecar }),
  };
}

async function instanceOf(cli: Cli, guid: string, index: number | undefined): Promise<string> {
  if (index !== undefined) return instanceName(guid, index);
  const instances = await listInstances(cli, guid);
  const running = instances.find((lrp) => lrp.state === 'RUNNING' && lrp.presence === 'ORDINARY');
  return instanceName(guid, running?.index ?? instances[0]?.index ?? 0);
}

interface ConsoleTarget {
  readonly target: string;
  readonly task?: true;
}

const taskPrefix = 'task:';

/**
 * `task:NAME` selects a task. A plain NAME selects an LRP, falling back to a task. Throws `ResourceNotFound`, or
 * `InvalidRequest` if the name is ambiguous.
 */
export async function pickConsole(cli: Cli, text: string): Promise<ConsoleTarget> {
  if (text.startsWith(taskPrefix)) return await taskNamed(cli, text.slice(taskPrefix.length));
  try {
    return { target: await pickInstance(cli, text) };
  } catch (error) {
    if (text.includes('/') || !isNotFound(error)) throw error;
    return await taskNamed(cli, text).catch((other: unknown) => {
      throw isNotFound(other) ? noneOf(error) : other;
    });
  }
}

/** Like `pickConsole`, but also accepts a sidecar. */
export async function pickAnyContainer(
  cli: Cli,
  text: string,
): Promise<ConsoleTarget & { sidecar?: string }> {
  if (text.startsWith(taskPrefix)) {
    return await pickConsole(cli, text).catch(async (error: unknown) => {
      // An LRP with the name `task` may have a sidecar.
      const found = isNotFound(error) ? await pickContainer(cli, text).catch(() => undefined) : undefined;
      if (found?.target.startsWith('task/') !== true) throw error;
      return found;
    });
  }
  return await pickContainer(cli, text).catch((error: unknown) => {
    if (text.includes(':') || !isNotFound(error)) throw error;
    return pickConsole(cli, text);
  });
}

async function taskNamed(cli: Cli, name: string): Promise<ConsoleTarget> {
  return { target: (await findTask(cli, name)).guid, task: true };
}

/** Extends the LRP's not-found error to say that no task matches either. */
const noneOf = ({ message, hint }: SkepError): SkepError =>
  new SkepError('ResourceNotFound', `${message}, and no task has that name`, {
    field: 'name',
    ...(hint === undefined ? {} : { hint }),
  });

/**
 * Throws if the cluster rejects the request. If it is unreachable, prints the error and returns undefined, so that the
 * command exits with 255 like ssh.
 */
export async function openOrFail<T>(cli: Cli, open: () => Promise<T>): Promise<T | undefined> {
  try {
    return await open();
  } catch (error) {
    if (!(error instanceof SkepError) || !['Unavailable', 'Timeout'].includes(error.code)) throw error;
    cli.warn(`skep: ${messageOf(error)}`);
    if (error.hint !== undefined) cli.warn(`  hint: ${error.hint}`);
    return undefined;
  }
}
