/** Variables often hold passwords. So only those who may change them see their values, and viewers see the names. */
import type { Definition } from '../../model/definition.ts';
import type { EnvVar } from '../../model/workload.ts';
import type { Difference } from './plan-shapes.ts';

/** What an LRP, a task or a definition has besides, when a viewer gets it. */
export interface HiddenValues {
  readonly env: readonly EnvVar[];
  /** Each `value` is empty because it is hidden. */
  readonly envHidden?: boolean | undefined;
  /** For each variable of a definition: the oldest kept definition in which it has the same value. */
  readonly envSince?: readonly number[] | undefined;
}

/**
 * Empties the variables wherever they are in an answer, so that no route can forget it. It copies only what it
 * changes.
 */
export function withoutValues(answer: unknown): unknown {
  if (typeof answer !== 'object' || answer === null) return answer;
  const parts = answer as Record<string, unknown>;
  const { env } = parts;
  if (Array.isArray(env)) {
    if (env.length === 0) return answer;
    return { ...answer, env: env.map(({ name }: EnvVar) => ({ name, value: '' })), envHidden: true };
  }
  // A route may log in to its instances with a header. An empty value only removes one.
  const headers = parts['requestHeaders'] as readonly EnvVar[] | undefined;
  if (Array.isArray(headers) && 'targets' in parts && 'https' in parts)
    return { ...parts, requestHeaders: headers.map((one) => (one?.value ? { ...one, value: hidden } : one)) };
  // The options of a volume's driver may hold the password of a file server.
  const options = (parts['driver'] as { options?: object } | undefined)?.options;
  if (typeof options === 'object') {
    const shown = Object.entries(options).map(([name, value]) => [name, name === 'type' ? value : hidden]);
    return { ...parts, driver: { ...(parts['driver'] as object), options: Object.fromEntries(shown) } };
  }
  // The commands around a backup may name a password.
  if ('pauseLimitMs' in parts && 'target' in parts)
    return {
      ...parts,
      ...(parts['before'] ? { before: hidden } : {}),
      ...(parts['after'] ? { after: hidden } : {}),
    };
  let copy: object | undefined;
  for (const name of Object.keys(parts)) {
    const part = withoutValues(parts[name]);
    if (part === parts[name]) continue;
    copy ??= Array.isArray(answer) ? [...answer] : { ...answer };
    Object.assign(copy, { [name]: part });
  }
  return copy ?? answer;
}

/** Lets a viewer see which variable an update changed. `history` has the newest first. */
export function withEnvSince<T extends Definition>(history: readonly T[]): (T & { envSince: number[] })[] {
  const textOf = ({ name, value }: EnvVar): string => `${name}=${value}`;
  const oldest = new Map(
    history.flatMap(({ env, number }) => env.map((one) => [textOf(one), number] as const)),
  );
  return history.map((one) => ({
    ...one,
    envSince: one.env.map((each) => oldest.get(textOf(each)) ?? one.number),
  }));
}

const hidden = '(hidden)';

/** The variables as people read them: a hidden value does not look like an empty one. */
export function shownEnv({ env, envHidden, envSince }: HiddenValues): readonly EnvVar[] {
  if (envHidden !== true) return env;
  return env.map(({ name }, place) => ({
    name,
    value: envSince ? `(hidden, from definition ${envSince[place]})` : hidden,
  }));
}

export function hiddenDifference(difference: Difference): Difference {
  const { field, before, after } = difference;
  return field.startsWith('env ') ? { field, before: before && hidden, after: after && hidden } : difference;
}
