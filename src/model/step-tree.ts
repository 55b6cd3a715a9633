/**
 * The tree of steps that a container runs (Diego's actions). Kept separate from the schema, which the CLI does not
 * load.
 */
import { hidden, isMask, shownCommand } from './shown-command.ts';

export interface RunStep {
  readonly kind: 'run';
  /** The program to run. Defaults to the container's entrypoint and command. */
  readonly path?: string | undefined;
  readonly args?: readonly string[] | undefined;
  readonly dir?: string | undefined;
  readonly user?: string | undefined;
  readonly env?: readonly { readonly name: string; readonly value: string }[] | undefined;
  readonly resourceLimits?: { readonly nofile: number } | undefined;
  readonly suppressLogOutput?: boolean | undefined;
}

interface Transfer {
  readonly from: string;
  readonly to: string;
  readonly user?: string | undefined;
  /** If set, the start and end of the transfer are logged under this name. */
  readonly artifact?: string | undefined;
}

export interface DownloadStep extends Transfer {
  readonly kind: 'download';
  /** The expected checksum, such as `sha256:…`. */
  readonly checksum?: string | undefined;
}

export interface UploadStep extends Transfer {
  readonly kind: 'upload';
  readonly method?: 'POST' | 'PUT' | undefined;
}

export interface ProgressStep {
  readonly kind: 'emitProgress';
  readonly action: Step;
  readonly startMessage?: string | undefined;
  readonly successMessage?: string | undefined;
  readonly failureMessagePrefix?: string | undefined;
}

export type Leaf = RunStep | DownloadStep | UploadStep;

export type Step =
  | Leaf
  | ProgressStep
  | { readonly kind: 'serial' | 'parallel' | 'codependent'; readonly actions: readonly Step[] }
  | { readonly kind: 'timeout'; readonly action: Step; readonly timeoutMs: number }
  | { readonly kind: 'try'; readonly action: Step };

/** Anything that has steps: an LRP, definition or task, or an update to one. */
export interface WithSteps {
  readonly setup?: Step | null | undefined;
  readonly main?: Step | null | undefined;
}

export const stepLimits = { depth: 12, steps: 100, bytes: 131_072 } as const;

export const hasSteps = (work: WithSteps | undefined): boolean => Boolean(work?.setup ?? work?.main);

export const isLeaf = (step: Step): step is Leaf => !('actions' in step || 'action' in step);

export const childrenOf = (step: Step): readonly Step[] =>
  'actions' in step ? step.actions : 'action' in step ? [step.action] : [];

export const leavesOf = (step: Step | null | undefined): Leaf[] =>
  step ? (isLeaf(step) ? [step] : childrenOf(step).flatMap(leavesOf)) : [];

export const allLeaves = ({ setup, main }: WithSteps): Leaf[] => [...leavesOf(setup), ...leavesOf(main)];

export function mapLeaves(step: Step, change: (leaf: Leaf) => Leaf): Step {
  if (isLeaf(step)) return change(step);
  if ('action' in step) return { ...step, action: mapLeaves(step.action, change) };
  return { ...step, actions: step.actions.map((step) => mapLeaves(step, change)) };
}

/**
 * Returns the host, such as `files.example:8443`, because the rest of a URL may be secret. Undefined if the host could
 * be confused with credentials.
 */
function hostOfUrl(url: string): string | undefined {
  const [, host, rest = ''] =
    /^https?:\/\/(?:[^/?#@]*@)?((?:[\w.-]+|\[[\da-f:]+\])(?::\d+)?)([/?#].*)?$/is.exec(url) ?? [];
  return rest.includes('@') ? undefined : host;
}

export function shownUrl(url: string, maskOf: (text: string) => string = () => hidden): string {
  const host = hostOfUrl(url);
  const rest = url.replace(/^https?:\/\//, '').slice(host === undefined ? 0 : host.length + 1);
  if (isMask(rest)) return url;
  return `${/^https?:\/\//.exec(url)?.[0] ?? 'https://'}${host === undefined ? '' : `${host}/`}${maskOf(url)}`;
}

/** Redacts the tree for viewers. */
export function shownSteps(tree: Step, maskOf: (text: string) => string = () => hidden): Step {
  return mapLeaves(tree, (step) => {
    if (step.kind === 'download') return { ...step, from: shownUrl(step.from, maskOf) };
    if (step.kind === 'upload') return { ...step, to: shownUrl(step.to, maskOf) };
    const env = step.env && { env: step.env.map(({ name }) => ({ name, value: hidden })) };
    if (step.path === undefined) return { ...step, ...env };
    const [path, ...args] = shownCommand([step.path, ...(step.args ?? [])], maskOf);
    return { ...step, ...env, path, ...(step.args && { args }) };
  });
}

/** Returns a label that is safe for all roles, such as `download to /app` or `run pip`. */
export function leafName(step: Leaf): string {
  if (step.kind === 'download') return `download to ${step.to}`;
  if (step.kind === 'upload') return `upload of ${step.from}`;
  if (step.path === undefined) return 'the command';
  const [flag, line = ''] = step.args ?? [];
  const isOneCommand = /(^|\/)[a-z]*sh$/.test(step.path) && flag === '-c' && !/[;&|\n]/.test(line);
  // A program name is safe to show, but its arguments or a leading assignment may contain a password.
  const names = [isOneCommand ? (line.split(' ')[0] ?? '') : '', step.path];
  return `run ${names.find((name) => /^[\w./+-]+$/.test(name)) ?? hidden}`.slice(0, 100);
}

export const inOrder = (actions: readonly Step[]): Step | undefined =>
  actions.length > 1 ? { kind: 'serial', actions } : actions[0];

/** Returns a tree's top-level serial steps. */
export const stepsOf = (tree: Step | undefined): readonly Step[] =>
  tree?.kind === 'serial' ? tree.actions : tree === undefined ? [] : [tree];

/** Whether the tree is only downloads followed by commands, as `--download` and `--setup` produce. */
export const isPlainSetup = (tree: Step | undefined): boolean =>
  /^(download )*(run )*$/.test(stepsOf(tree).reduce((text, { kind }) => `${text}${kind} `, ''));

/**
 * Replaces downloads and commands independently. Any other tree is replaced entirely.
 * @param removed step kinds to drop even if no replacement is given
 */
export function mergedSetup(
  before: Step | undefined,
  given: Step | undefined,
  removed: readonly string[] = [],
): Step | undefined {
  if (!isPlainSetup(before) || !isPlainSetup(given)) return given;
  const ofKind = (tree: Step | undefined, kind: string) => stepsOf(tree).filter((step) => step.kind === kind);
  return inOrder(
    ['download', 'run'].flatMap((kind) =>
      ofKind(removed.includes(kind) || ofKind(given, kind).length > 0 ? given : before, kind),
    ),
  );
}
