/** `x-skep.setup` and `x-skep.main` of a service. Their URLs, arguments and variables may hold secrets. */
import { type TextPart, withReferences } from '../../model/references.ts';
import type { Step } from '../../model/step-tree.ts';
import type { Path } from '../read/finding.ts';
import type { Fields, Member } from './job.ts';
import type { Passwords } from './passwords.ts';

/** Calls `textAt` for each text in which the cell fills in references. */
function withTexts(step: Step, path: Path, textAt: (path: Path) => string): Step {
  if ('action' in step) return { ...step, action: withTexts(step.action, [...path, 'action'], textAt) };
  if ('actions' in step)
    return {
      ...step,
      actions: step.actions.map((one, at) => withTexts(one, [...path, 'actions', at], textAt)),
    };
  if (step.kind === 'download') return { ...step, from: textAt([...path, 'from']) };
  if (step.kind === 'upload') return { ...step, to: textAt([...path, 'to']) };
  const { args, env } = step;
  return {
    ...step,
    ...(args && { args: args.map((_word, at) => textAt([...path, 'args', at])) }),
    ...(env && { env: env.map(({ name }, at) => ({ name, value: textAt([...path, 'env', at, 'value']) })) }),
  };
}

/** The parts of all their texts, and the fields once all references of the service are known. */
export function stepTexts({ extension, spot }: Member, passwords: Passwords) {
  const parts = new Map<string, TextPart[]>();
  const fieldsBy = (textAt: (path: Path) => string): Fields => ({
    ...(extension.setup && { setup: withTexts(extension.setup, ['setup'], textAt) }),
    ...(extension.main && { main: withTexts(extension.main, ['main'], textAt) }),
  });
  fieldsBy((path) => {
    parts.set(path.join(), passwords.ofWord(spot.at('x-skep', ...path)));
    return '';
  });
  return {
    parts: [...parts.values()],
    fields: (refs: ReadonlySet<string>) =>
      fieldsBy((path) => withReferences(parts.get(path.join()) ?? [], refs)),
  };
}
