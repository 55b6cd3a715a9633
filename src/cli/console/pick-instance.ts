/** Finds the instance or task that `exec`, `attach` and `console` mean, and opens a stream to it. */
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { instanceName } from '../../model/instance-name.ts';
import type { Cli } from '../cli.ts';
import { parseTarget, splitSidecar } from '../core/target.ts';
import { findContainer, findLrp, findTask, listInstances } from '../lookup.ts';

/** Uses the given index, else the lowest one that runs, else 0; then the server says why it does not run. */
export async function pickInstance(cli: Cli, text: string): Promise<string> {
  const { name, index } = parseTarget(text);
  return await instanceOf(cli, (await findLrp(cli, name)).desired.guid, index);
}

/** The same where `NAME:SIDECAR` and `NAME/INDEX:SIDECAR` are possible. */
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
 * `task:NAME` means a task. Any other NAME means an LRP, or a task when there is no such LRP. Throws
 * `ResourceNotFound`, or `InvalidRequest` when several names fit.
 */
export async function pickConsole(cli: Cli, text: string): Promise<ConsoleTarget> {
  if (text.startsWith(taskPrefix)) return await taskNamed(cli, text.slice(taskPrefix.length));
  try {
    return { target: await pickInstance(cli, text) };
  } catch (error) {
    if (text.includes('/') || !isUnknown(error)) throw error;
    return await taskNamed(cli, text).catch((other: unknown) => {
      throw isUnknown(other) ? noneOf(error) : other;
    });
  }
}

/** The same where a sidecar is possible too. */
export async function pickAnyContainer(
  cli: Cli,
  text: string,
): Promise<ConsoleTarget & { sidecar?: string }> {
  if (text.startsWith(taskPrefix)) {
    return await pickConsole(cli, text).catch(async (error: unknown) => {
      // An LRP with the name `task` may have a sidecar.
      const found = isUnknown(error) ? await pickContainer(cli, text).catch(() => undefined) : undefined;
      if (found?.target.startsWith('task/') !== true) throw error;
      return found;
    });
  }
  return await pickContainer(cli, text).catch((error: unknown) => {
    if (text.includes(':') || !isUnknown(error)) throw error;
    return pickConsole(cli, text);
  });
}

async function taskNamed(cli: Cli, name: string): Promise<ConsoleTarget> {
  return { target: (await findTask(cli, name)).guid, task: true };
}

const isUnknown = (error: unknown): error is SkepError =>
  error instanceof SkepError && error.code === 'ResourceNotFound';

/** The error about the LRP, which also says that there is no such task. */
const noneOf = ({ message, hint }: SkepError): SkepError =>
  new SkepError('ResourceNotFound', `${message}, and no task has that name`, {
    field: 'name',
    ...(hint === undefined ? {} : { hint }),
  });

/**
 * Throws when the cluster refuses. When it cannot be reached, prints that and returns undefined: the exit status is
 * then 255, as with ssh.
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
