/** `x-skep.setup` and `x-skep.main` of a service. Their URLs, arguments and variables may hold secrets. */
import { type TextPart, withReferences } from '../../model/references.ts';
import type { Step } from '../../model/step-tree.ts';
import type { Path } from '../read/finding.ts';
import type { Fields, Member } from './job.ts';
import type { Passwords } from './passwords.ts';

type TextAt = (path: Path, text: string) => string;

/** Applies `textAt` to each string in which the cell substitutes secret references. */
function withTexts(step: Step, path: Path, textAt: TextAt): Step {
  if ('action' in step) return { ...step, action: withTexts(step.action, [...path, 'action'], textAt) };
  if ('actions' in step)
    return {
      ...step,
      actions: step.actions.map((one, at) => withTexts(one, [...path, 'actions', at], textAt)),
    };
  if (step.kind === 'download') return { ...step, from: textAt([...path, 'from'], step.from) };
  if (step.kind === 'upload') return { ...step, to: textAt([...path, 'to'], step.to) };
  const { args, env } = step;
  return {
    ...step,
    ...(args && { args: args.map((word, at) => textAt([...path, 'args', at], word)) }),
    ...(env && {
      env: env.map(({ name, value }, at) => ({ name, value: textAt([...path, 'env', at, 'value'], value) })),
    }),
  };
}

/**
 * Returns the parts of all strings in the steps, and a function that builds the fields once all secret references are
 * known.
 */
export function stepTexts({ extension, location }: Member, passwords: Passwords) {
  const parts = new Map<string, TextPart[]>();
  const fieldsBy = (textAt: TextAt): Fields => ({
    ...(extension.setup && { setup: withTexts(extension.setup, ['setup'], textAt) }),
    ...(extension.main && { main: withTexts(extension.main, ['main'], textAt) }),
  });
  fieldsBy((path, text) => {
    const place = location.at('x-skep', ...path);
    // YAML numbers have no parts.
    parts.set(path.join(), place.parts.length === 0 ? [text] : passwords.ofWord(place));
    return text;
  });
  return {
    parts: [...parts.values()],
    fields: (refs: ReadonlySet<string>) =>
      fieldsBy((path) => withReferences(parts.get(path.join()) ?? [], refs)),
  };
}
