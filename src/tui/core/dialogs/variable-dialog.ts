/** A dialog that sets or removes one environment variable of an LRP, without an editor. */

import type { LrpView } from '../../../api/endpoints.ts';
import { commandText } from '../../../base/core/advice.ts';
import { someOf } from '../../../base/core/text.ts';
import { type EnvVar, envVarSchema } from '../../../model/workload.ts';
import type { Target } from '../actions/subject.ts';
import type { Page } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import { actionDialog } from './action-dialog.ts';
import type { ActionSpec, Values } from './action-spec.ts';
import { lrpDialog } from './lrp-dialog.ts';
import { say } from './plan-lines.ts';
import { updateSpec } from './update-dialog.ts';

/** A variable as the user typed it. A missing value means that it should be removed. */
interface Typed {
  readonly name: string;
  readonly value?: string;
}

const namesMax = 12;

export function variableDialog(target: Target, pages: PageFactories): Page {
  return lrpDialog('Update', target, (view) => ({ page: actionDialog(variableSpec(view, pages)) }));
}

function variableSpec({ desired: { guid, env } }: LrpView, pages: PageFactories): ActionSpec {
  const typed = (values: Values): Typed =>
    parse(values['variable'] ?? '') ?? { name: 'NAME', value: 'VALUE' };
  const spec = updateSpec({
    guid,
    pages,
    title: `Update ${guid}`,
    verb: 'Update',
    fields: [{ id: 'variable', label: 'variable', initial: '', problem: (text) => problemOf(text, env) }],
    request: (values) => ({ change: { env: changed(env, typed(values)) } }),
    command(values) {
      const { name, value } = typed(values);
      const flag = value === undefined ? ['--env-rm', name] : ['--env', `${name}=${value}`];
      return commandText(['update', guid, ...flag]);
    },
  });
  const names = env.map(({ name }) => name);
  const known = say(
    names.length === 0 ? 'No environment variables are set' : `Current variables: ${someOf(names, namesMax)}`,
  );
  return {
    ...spec,
    parts(values, seen) {
      const parts = spec.parts(values, seen);
      return seen.plan === undefined ? { ...parts, changes: [...parts.changes, ...known] } : parts;
    },
  };
}

/** Parses `NAME=VALUE` or `NAME-`. */
function parse(text: string): Typed | undefined {
  const at = text.indexOf('=');
  if (at >= 0) return { name: text.slice(0, at), value: text.slice(at + 1) };
  return text.endsWith('-') ? { name: text.slice(0, -1) } : undefined;
}

function problemOf(text: string, env: readonly EnvVar[]): string | undefined {
  const typed = parse(text);
  if (typed === undefined) return 'use NAME=VALUE to set, or NAME- to remove';
  if (typed.value === undefined)
    return env.some(({ name }) => name === typed.name) ? undefined : `variable "${typed.name}" is not set`;
  const [issue] = envVarSchema.safeParse(typed).error?.issues ?? [];
  return issue && `the ${issue.path.join('')} ${issue.message}`;
}

/** Returns the full list, because the server replaces it. A changed variable keeps its position. */
function changed(env: readonly EnvVar[], { name, value }: Typed): EnvVar[] {
  if (value === undefined) return env.filter((one) => one.name !== name);
  return [...new Map([...env, { name, value }].map((one) => [one.name, one])).values()];
}
