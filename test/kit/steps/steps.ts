/** Shorthands for building step trees. */
import type { RunStep, Step } from '../../../src/model/step-tree.ts';

export const sh = (line: string, more: Partial<RunStep> = {}): RunStep => ({
  kind: 'run',
  path: 'sh',
  args: ['-c', line],
  ...more,
});
export const serial = (...actions: Step[]): Step => ({ kind: 'serial', actions });
export const parallel = (...actions: Step[]): Step => ({ kind: 'parallel', actions });
export const codependent = (...actions: Step[]): Step => ({ kind: 'codependent', actions });
export const timeout = (timeoutMs: number, action: Step): Step => ({ kind: 'timeout', timeoutMs, action });
export const tried = (action: Step): Step => ({ kind: 'try', action });
