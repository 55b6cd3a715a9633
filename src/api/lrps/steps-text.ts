/** A tree of steps in one line, for plans, diffs and details. Each field shows, so that each change does. */
import { shellWord } from '../../base/core/text.ts';
import { childrenOf, isLeaf, type Leaf, type Step } from '../../model/step-tree.ts';

/** As Diego prints it: `500ms`, `2s`, `5m0s`. */
export function goDuration(ms: number): string {
  if (ms < 1_000) return `${ms}ms`;
  const [hours, minutes] = [Math.floor(ms / 3_600_000), Math.floor(ms / 60_000) % 60];
  return `${hours > 0 ? `${hours}h` : ''}${ms >= 60_000 ? `${minutes}m` : ''}${(ms % 60_000) / 1_000}s`;
}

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

export const stepsText = (tree: Step): string =>
  tree.kind === 'serial' && tree.actions.length > 1
    ? tree.actions.map(innerText).join(', then ')
    : innerText(tree);
