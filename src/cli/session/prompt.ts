/** Prompts the operator and prints plans. Prompts go to stderr to keep stdout clean, and default to no. */

import type { Plan } from '../../api/status/plan-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { CallLimits } from '../../client/client.ts';
import { instanceName } from '../../model/instance-name.ts';
import { escapeText, painted } from '../core/escape.ts';
import { mayAsk } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData } from './cli.ts';
import { whileServerResponds } from './feeds.ts';
import { planLines } from './plan-prose.ts';

/** Long enough to plan for 250,000 instances. */
const planDeadlineMs = 60_000;

/** Sends a request that makes a plan. */
export const askPlan = <T>(cli: Cli, ask: (limits: CallLimits) => Promise<T>): Promise<T> =>
  whileServerResponds(cli, 'Planning', ({ signal }) => ask({ signal, deadlineMs: planDeadlineMs }));

export async function printPlan(cli: Cli, plan: Plan): Promise<void> {
  if (isMachineOutput(cli)) return await printData(cli, plan);
  if (cli.format === 'name') {
    for (const { guid, index } of plan.moves) cli.print(instanceName(guid, index));
    return;
  }
  const { paint, flags, format } = cli;
  for (const line of planLines(plan, { paint, headers: flags.headers, wide: format === 'wide' })) {
    cli.print(painted(line));
  }
  for (const text of plan.warnings ?? []) cli.print(painted(paint('yellow', `Warning: ${escapeText(text)}`)));
}

/**
 * Resolves if the operator answers yes. Throws `Cancelled` otherwise, or `InvalidRequest` suggesting `--yes` if
 * prompting is not possible.
 * @param lines the question, as one or more lines
 */
export async function confirm(cli: Cli, lines: string | readonly string[]): Promise<void> {
  const question = [lines].flat().map(escapeText).join('\n');
  if (cli.endAtQuestion) return cli.endAtQuestion(question);
  if (cli.flags.yes === true) return;
  if (!mayAsk(cli)) throw nobodyAnswers(question, '--yes', 'add --yes to confirm');
  const answer = await ask(cli, `${question} [y/N] `);
  if (/^y(es)?$/i.test(answer)) return;
  throw new SkepError('Cancelled', 'nothing was changed');
}

/** Warns that a command does more than the user may expect. Only a terminal is prompted, so scripts keep working. */
export async function confirmSideEffect(
  cli: Cli,
  warning: string,
  { plan }: { readonly plan?: boolean },
): Promise<void> {
  cli.warn(`Warning: ${warning}`);
  if (plan !== true && mayAsk(cli)) await confirm(cli, 'Continue?');
}

/**
 * Confirms an irreversible action by having the operator type the name. --yes is not enough.
 * @param flag the flag that skips the prompt
 */
export async function confirmName(cli: Cli, name: string, { flag }: { flag: string }): Promise<void> {
  const question = `To continue, type the name ${escapeText(name)}:`;
  if (cli.endAtQuestion) return cli.endAtQuestion(question);
  const hint = `to confirm without a prompt, add ${flag} --yes`;
  if (!mayAsk(cli)) throw nobodyAnswers(question, flag, hint);
  const answer = await ask(cli, `${question} `);
  if (answer === name) return;
  throw new SkepError('Cancelled', `${JSON.stringify(answer)} does not match ${name}: nothing was changed`);
}

export { mayAsk };

const nobodyAnswers = (question: string, field: string, hint: string): SkepError =>
  new SkepError('InvalidRequest', `${question} Cannot prompt without a terminal.`, { field, hint });

async function ask(cli: Cli, question: string): Promise<string> {
  cli.io.stderr.write(question);
  return ((await readUntil(cli, /\n/)).split('\n')[0] ?? '').trim();
}

/** @param flag the flag that supplies the answer without a prompt */
export async function askFor(cli: Cli, line: string, flag: string): Promise<string> {
  const question = escapeText(line);
  if (!mayAsk(cli)) throw nobodyAnswers(question, flag, `add ${flag}`);
  const answer = await ask(cli, `${question} `);
  cli.signal.throwIfAborted();
  return answer;
}

/** Reads all of stdin without the trailing newline. On a terminal, prompts for one line with echo off. */
export async function readPassword(cli: Cli, what = 'Password'): Promise<string> {
  const { stdin, stderr } = cli.io;
  if (stdin.isTTY !== true) return (await readUntil(cli)).replace(/\r?\n$/, '');
  if (!mayAsk(cli)) throw nobodyAnswers('Password:', '--password-stdin', 'add --password-stdin < FILE');
  stdin.setRawMode?.(true);
  stderr.write(`${escapeText(what)} (not shown): `);
  const typed = await readUntil(cli, new RegExp(`[\r\n${cancelKeys}]`));
  stdin.setRawMode?.(false);
  stderr.write('\n');
  const kept: string[] = [];
  for (const char of typed) {
    if (char === '\r' || char === '\n') return kept.join('');
    if (cancelKeys.includes(char)) break;
    if (char === '\x7f' || char === '\b') kept.pop();
    else if (char === ctrlU) kept.length = 0;
    else kept.push(char);
  }
  throw new SkepError('Cancelled', 'nothing was changed');
}

/** Ctrl-C and Ctrl-D. */
const cancelKeys = '\x03\x04';
const ctrlU = '\x15';
const answerMaxChars = 65_536;

/** Reads stdin until the text matches `end`, the input ends, or Ctrl-C is pressed. */
async function readUntil({ io, signal }: Cli, end?: RegExp): Promise<string> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const decoder = new TextDecoder();
  let text = '';
  const take = (chunk: Uint8Array | string): void => {
    text += typeof chunk === 'string' ? chunk : decoder.decode(chunk, { stream: true });
    if (end?.test(text) || text.length > answerMaxChars) resolve();
  };
  io.stdin.on('data', take);
  io.stdin.on('end', resolve);
  signal.addEventListener('abort', () => resolve(), { once: true });
  io.stdin.resume();
  await promise;
  io.stdin.off('data', take);
  io.stdin.off('end', resolve);
  io.stdin.pause();
  return text;
}
