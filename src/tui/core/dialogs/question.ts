/** A confirmation dialog with no fields, for a single call that changes the cluster. */
import { commandText } from '../../../base/core/advice.ts';
import { runs } from '../keys.ts';
import type { CallEffect, Page } from '../page.ts';
import { actionDialog } from './action-dialog.ts';
import type { ActionSpec } from './action-spec.ts';
import type { PlanParts } from './plan-lines.ts';

interface Question extends Pick<ActionSpec, 'title' | 'verb' | 'typed'> {
  readonly parts: PlanParts;
  readonly call: CallEffect;
  readonly command: string;
  readonly done: string;
  readonly danger?: true;
}

export const question = ({ parts, call: made, command, done, danger, ...more }: Question): Page =>
  actionDialog({
    ...more,
    danger: danger ?? false,
    fields: [],
    parts: () => parts,
    act: () => [made],
    command: () => command,
    done: () => done,
  });

/** Like `question`, but runs a `skep` command in a pane. */
export const commandQuestion = (
  args: readonly string[],
  { parts, danger, ...more }: Omit<Question, 'call' | 'command' | 'done'>,
): Page =>
  actionDialog({
    ...more,
    danger: danger ?? false,
    fields: [],
    parts: () => parts,
    act: () => [],
    command: () => commandText(args),
    done: () => '',
    after: runs(...args),
  });
