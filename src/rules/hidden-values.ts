/**
 * Environment variables and commands often contain passwords, so their values are hidden from users who cannot change
 * them.
 */

import { loginShells } from '../api/cells/console-shapes.ts';
import type { Difference } from '../api/status/plan-shapes.ts';
import type { Check } from '../model/check.ts';
import type { ContainerOptions } from '../model/container-options.ts';
import type { Definition } from '../model/definition.ts';
import type { ForwardAuth } from '../model/route.ts';
import { hidden, shownCommand, shownLine, shownPath } from '../model/shown-command.ts';
import { type Step, shownSteps, shownUrl, type WithSteps } from '../model/step-tree.ts';
import type { EnvVar } from '../model/workload.ts';

/** Extra fields on an LRP, task or definition that is returned to a viewer. */
export interface HiddenValues {
  readonly env: readonly EnvVar[];
  /** Each `value` is empty because it is hidden. */
  readonly envHidden?: boolean | undefined;
  /** For each variable, the oldest retained definition in which it has the same value. */
  readonly envSince?: readonly number[] | undefined;
}

type Parts = Record<string, unknown>;

/** Hides option values but keeps their names. `kept` exempts one option, such as the volume `type` shown in lists. */
const withoutOptions = (driver: { readonly options?: object | undefined }, kept?: string): object => ({
  ...driver,
  options: Object.fromEntries(
    Object.entries(driver.options ?? {}).map(([name, value]) => [name, name === kept ? value : hidden]),
  ),
});

/** Also matches an LRP update, in which any field may be missing or `null`. */
interface Commands extends WithSteps {
  readonly action?: { readonly args?: readonly string[] | undefined } | null | undefined;
  readonly entrypoint?: readonly string[] | null | undefined;
  readonly checks?: readonly Check[] | null | undefined;
  readonly readinessChecks?: readonly Check[] | null | undefined;
  readonly healthcheck?: { readonly test?: readonly string[] | undefined } | null | undefined;
}

/** Returns the command and health check fields, redacted for a viewer. */
function shownCommands(work: Commands, maskOf?: (text: string) => string): Commands {
  const { action, entrypoint, checks, readinessChecks, healthcheck, setup, main } = work;
  const shownCheck = (check: Check): Check => {
    if (check.kind === 'command') return { ...check, args: shownCommand(check.args, maskOf) };
    return check.kind === 'http' ? { ...check, path: shownPath(check.path, maskOf) } : check;
  };
  // With an entrypoint, the command's first word is an argument instead of the program.
  const line = shownCommand([...(entrypoint ?? []), ...(action?.args ?? [])], maskOf);
  const [kind, ...test] = healthcheck?.test ?? [];
  return {
    ...(action?.args && { action: { ...action, args: line.slice(entrypoint?.length ?? 0) } }),
    ...(entrypoint && { entrypoint: line.slice(0, entrypoint.length) }),
    ...(setup && { setup: shownSteps(setup, maskOf) }),
    ...(main && { main: shownSteps(main, maskOf) }),
    ...(checks && { checks: checks.map(shownCheck) }),
    ...(readinessChecks && { readinessChecks: readinessChecks.map(shownCheck) }),
    ...(kind && { healthcheck: { ...healthcheck, test: [kind, ...shownCommand(test, maskOf)] } }),
  };
}

/** The arguments and paths that are partly or fully hidden from viewers. */
export function hiddenWords(work: Commands): string[] {
  const words: string[] = [];
  shownCommands(work, (word) => {
    words.push(word);
    return hidden;
  });
  return words;
}

/** Redacts an LRP, definition or task. Log driver options may contain a token for the logging service. */
function workWithoutValues(work: Parts, env: readonly EnvVar[]): Parts {
  const url = work['completionCallbackUrl'];
  const logging = work['logging'] as ContainerOptions['logging'];
  return {
    ...work,
    ...shownCommands(work),
    ...(typeof url === 'string' && { completionCallbackUrl: shownUrl(url) }),
    ...(env.length > 0 && { env: env.map(({ name }) => ({ name, value: '' })), envHidden: true }),
    ...(logging?.options && { logging: withoutOptions(logging) }),
    ...(Array.isArray(work['sidecars']) && { sidecars: withoutValues(work['sidecars']) }),
  };
}

/** A route may send credentials to its instances in a header, and to its authentication service in a query string. */
export function routeWithoutValues<T extends Parts>(route: T): T {
  const headers = route['requestHeaders'] as readonly EnvVar[] | undefined;
  const login = route['forwardAuth'] as ForwardAuth | undefined;
  return {
    ...route,
    // An empty value only removes a header, so it needs no masking.
    ...(headers && { requestHeaders: headers.map((one) => (one?.value ? { ...one, value: hidden } : one)) }),
    ...(login && { forwardAuth: { ...login, path: shownPath(login.path) } }),
  };
}

/**
 * Audit events record a console's command after a colon, and a `skep exec` command as JSON. Either may be truncated.
 */
export function withoutExecArguments(type: unknown, message: string): string {
  if (type === 'console.opened')
    return message.replace(/(?<=: ).*/s, (line) =>
      loginShells.includes(line) ? line : shownLine(line.split(' ')),
    );
  const start = type === 'console.entered' ? message.indexOf('[') : -1;
  // A copied path may contain a bracket too, but only after its opening quote.
  if (start < 0 || message.slice(0, start).includes('"')) return message;
  const words = (message.match(/"(?:[^"\\]|\\.)*"?/g) ?? []).map((word) => word.replace(/^"|"$/g, ''));
  return `${message.slice(0, start)}${JSON.stringify(shownCommand(words))} in the container`;
}

const isLeafStep = ({ kind, path, env, from }: Parts): boolean =>
  kind === 'run'
    ? (path ?? env) !== undefined
    : (kind === 'download' || kind === 'upload') && from !== undefined;

/**
 * Redacts possible passwords anywhere in a response, so that no route can forget to. Copies only the objects that it
 * changes.
 */
export function withoutValues(answer: unknown): unknown {
  if (typeof answer !== 'object' || answer === null) return answer;
  const parts = answer as Parts;
  // A task override may have steps but no `env`.
  if (isLeafStep(parts)) return shownSteps(answer as Step);
  const { env } = parts;
  if (Array.isArray(env)) return workWithoutValues(parts, env);
  // Masks other commands too, such as the one that runs before an update.
  if (Array.isArray(parts['args'])) return { ...parts, args: shownCommand(parts['args'].map(String)) };
  if ('targets' in parts && 'https' in parts) return routeWithoutValues(parts);
  if (
    typeof parts['type'] === 'string' &&
    parts['type'].startsWith('console.') &&
    typeof parts['message'] === 'string'
  )
    return { ...parts, message: withoutExecArguments(parts['type'], parts['message']) };
  // The options of a volume's driver may hold the password of a file server.
  const driver = parts['driver'] as { options?: object } | undefined;
  if (typeof driver?.options === 'object') return { ...parts, driver: withoutOptions(driver, 'type') };
  // Pre- and post-backup commands may contain a password.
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

/** Lets a viewer see which variable or argument an update changed. `history` is ordered newest first. */
export function withEnvSince<T extends Definition>(history: readonly T[]): (T & { envSince: number[] })[] {
  const versionsOf = (name: string) =>
    history.flatMap(({ sidecars = [], number }) =>
      sidecars.flatMap((one) => (one.name === name ? { ...one, number } : [])),
    );
  const marked = sinceIn(history);
  return history.map((one) => ({
    ...marked(one),
    ...(one.sidecars && { sidecars: one.sidecars.map((own) => sinceIn(versionsOf(own.name))(own)) }),
  }));
}

type WithValues = Commands & { readonly env: readonly EnvVar[] };

function sinceIn(history: readonly (WithValues & { readonly number: number })[]) {
  const textOf = ({ name, value }: EnvVar): string => `${name}=${value}`;
  const oldest = new Map(
    history.flatMap(({ env, number }) => env.map((one) => [textOf(one), number] as const)),
  );
  const oldestWord = new Map(
    history.flatMap((one) => hiddenWords(one).map((word) => [word, one.number] as const)),
  );
  return <T extends WithValues>(one: T) => ({
    ...one,
    ...shownCommands(one, (word) => `(hidden, from definition ${oldestWord.get(word)})`),
    envSince: one.env.map((each) => oldest.get(textOf(each)) ?? 0),
  });
}

/** Formats variables for display, so that a hidden value does not look empty. */
export function shownEnv({ env, envHidden, envSince }: HiddenValues): readonly EnvVar[] {
  if (envHidden !== true) return env;
  return env.map(({ name }, place) => ({
    name,
    value: envSince ? `(hidden, from definition ${envSince[place]})` : hidden,
  }));
}

export function hiddenDifference(difference: Difference): Difference {
  const { field, before, after } = difference;
  const [, ofSidecar] = /^sidecar \S+ (.*)/s.exec(field) ?? [];
  if (ofSidecar !== undefined) return { ...hiddenDifference({ ...difference, field: ofSidecar }), field };
  // Options follow the driver name, but truncated text may start in the middle of them.
  const driverOf = (text: string | undefined) => text?.replace(/(^…| ).*/s, ` ${hidden}`).trim();
  if (field === 'log driver') return { field, before: driverOf(before), after: driverOf(after) };
  return /^(env .*|entrypoint|command|set-up|steps|.*checks?)$/s.test(field)
    ? { field, before: before && hidden, after: after && hidden }
    : difference;
}
