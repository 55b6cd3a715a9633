/**
 * Formats a step tree as one line for plans, diffs and details. Includes every field, so that every change is detected.
 */
import { shellWord } from '../../base/core/text.ts';
import { goDuration } from '../../base/core/words.ts';
import { hidden } from '../../model/shown-command.ts';
import { childrenOf, isLeaf, type Leaf, mapLeaves, type Step, stepsOf } from '../../model/step-tree.ts';

const optionsText = (options: Readonly<Record<string, string | number | boolean | undefined>>): string =>
  Object.entries(options)
    .flatMap(([name, value]) => (value === undefined ? [] : ` [${name} ${value}]`))
    .join('');

function leafText(step: Leaf): string {
  if (step.kind !== 'run') {
    const { kind, from, to, ...options } = step;
    return `${kind} ${from} to ${to}${optionsText(options)}`;
  }
  const { path, args = [], env, dir, user, resourceLimits, suppressLogOutput } = step;
  const words = path === undefined ? 'the command' : [path, ...args].map(shellWord).join(' ');
  const variables = env?.map(({ name, value }) => `${name}=${shellWord(value)}`).join(' ');
  return `run ${words}${optionsText({ dir, user, env: variables, ...resourceLimits, suppressLogOutput })}`;
}

function innerText(step: Step): string {
  if (isLeaf(step)) return leafText(step);
  const inner = `(${childrenOf(step).map(innerText).join('; ')})`;
  if (step.kind === 'timeout') return `timeout ${goDuration(step.timeoutMs)} ${inner}`;
  if (step.kind !== 'emitProgress') return `${step.kind} ${inner}`;
  const { startMessage: start, successMessage: success, failureMessagePrefix: failure } = step;
  return `emitProgress${optionsText({ start, success, failure })} ${inner}`;
}

export const stepsText = (tree: Step): string => stepsOf(tree).map(innerText).join(', then ');

/**
 * Hides a URL's credentials and query, because plans end up in CI logs. Keeps the path, which identifies the version.
 */
const withoutLogin = (url: string): string =>
  url.replace(/(?<=\/\/)[^/?#]*@/, `${hidden}@`).replace(/\?.+/s, `?${hidden}`);

const withoutLogins = (tree: Step): Step =>
  mapLeaves(tree, (step) => {
    if (step.kind === 'download') return { ...step, from: withoutLogin(step.from) };
    return step.kind === 'upload' ? { ...step, to: withoutLogin(step.to) } : step;
  });

/** Describes two differing step trees for a plan, omitting their common leading and trailing steps. */
export function changedStepsText(before: Step | undefined, after: Step | undefined): [string, string] {
  const [old, fresh] = [[...stepsOf(before)], [...stepsOf(after)]];
  const textAt = (steps: readonly Step[], at: number) => steps.slice(at).slice(0, 1).map(innerText).join();
  // Keep one step on each side, so that an added step has a neighbour that shows its position.
  for (const at of [0, -1])
    while (Math.min(old.length, fresh.length) > 1 && textAt(old, at) === textAt(fresh, at))
      for (const steps of [old, fresh]) steps.splice(at, 1);
  const textOf = (steps: readonly Step[]) =>
    steps.map(withoutLogins).map(innerText).join(', then ') || 'none';
  const [was, is] = [textOf(old), textOf(fresh)];
  return [was, was === is ? 'unchanged, except for the credentials or query string in a URL' : is];
}
