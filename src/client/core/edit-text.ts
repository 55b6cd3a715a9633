/**
 * Renders an LRP's definition as editable text and parses the edited result. Errors are inserted into the text as
 * comments.
 */
import { phrase } from '../../api/validation.ts';
import {
  type DesiredLrp,
  type DesiredLrpUpdate,
  desiredLrpSpecSchema,
  desiredLrpUpdateSchema,
  type UpdatedFields,
  updatedFieldsSchema,
} from '../../model/desired-lrp.ts';

/** Reads and writes YAML. Injected, because core modules do not import a YAML package. */
export interface Yaml {
  stringify(value: unknown): string;
  /** Throws an `Error` with a 1-based `line` property. */
  parse(text: string): unknown;
}

/** `guid` and `domain` cannot be edited. If `instances` is omitted, the count is unchanged. */
const editedSchema = desiredLrpSpecSchema
  .omit({ guid: true, domain: true })
  .extend({ instances: desiredLrpUpdateSchema.shape.instances });
const fields = Object.keys(editedSchema.shape) as (keyof typeof editedSchema.shape)[];
/** Fields that change without replacing an instance. */
const lightFields: ReadonlySet<string> = new Set(Object.keys(desiredLrpUpdateSchema.shape));

const whatNext = '# Save and exit to review the changes and the plan. Exit without saving to cancel.';

export function editedText(desired: DesiredLrp, yaml: Yaml): string {
  // With `everyCell`, Skep determines the instance count.
  const shown = fields.filter((field) => field !== 'instances' || desired.everyCell !== true);
  const all = { ...desired, everyCell: desired.everyCell === true };
  const known = shown.flatMap((field) => (all[field] === undefined ? [] : [[field, all[field]]]));
  return `${whatNext}\n${yaml.stringify(Object.fromEntries(known))}`;
}

/** The changes from the operator's edit. */
export interface Edited {
  /** The changed fields of the container definition. */
  readonly change: UpdatedFields;
  /** The other changed fields, which do not replace instances. */
  readonly light: DesiredLrpUpdate;
  /** Set only if changed. */
  readonly everyCell?: boolean;
}

export const changesNothing = ({ change, light, everyCell }: Edited): boolean =>
  Object.keys({ ...change, ...light }).length === 0 && everyCell === undefined;

export interface EditProblem {
  readonly problem: string;
  /** Index of the line. */
  readonly line: number;
}

export function readEdited(text: string, desired: DesiredLrp, yaml: Yaml): Edited | EditProblem {
  let value: unknown;
  try {
    value = yaml.parse(text);
  } catch (error) {
    return notYaml(error);
  }
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    return { problem: 'expected a YAML mapping, such as "instances: 3"', line: 0 };
  const read = editedSchema.safeParse(value, { error: phrase });
  if (read.success) {
    const edited = changesOf(desired, read.data);
    if (edited.light.instances === undefined || !(edited.everyCell ?? desired.everyCell)) return edited;
    const problem =
      'instances: cannot be set together with everyCell. Remove this line, or set everyCell to false';
    return { problem, line: lineOf(text, ['instances']) };
  }
  const [issue] = read.error.issues;
  const path = issue?.path ?? [];
  if (issue?.code === 'unrecognized_keys') {
    const [key = ''] = issue.keys;
    return { problem: `unknown field "${key}"`, line: lineOf(text, [...path, key]) };
  }
  return { problem: `${path.join('.')}: ${issue?.message ?? 'invalid value'}`, line: lineOf(text, path) };
}

function notYaml(error: unknown): EditProblem {
  const [said = ''] = (error instanceof Error ? error.message : String(error)).split('\n');
  const { line = 1 } = error as { readonly line?: number };
  return { problem: `invalid YAML: ${said}`, line: line - 1 };
}

type Read = ReturnType<typeof editedSchema.parse>;

function changesOf(desired: DesiredLrp, read: Read): Edited {
  const differ = fields.filter((field) => {
    const isLeftOut = field === 'everyCell' || (field === 'instances' && read.instances === undefined);
    return !isLeftOut && JSON.stringify(read[field]) !== JSON.stringify(desired[field]);
  });
  // Null removes a field.
  const pick = (isLight: boolean): object =>
    Object.fromEntries(
      differ
        .filter((field) => lightFields.has(field) === isLight)
        .map((field) => [field, read[field] ?? null]),
    );
  const { everyCell = false } = read;
  const switched = everyCell === (desired.everyCell === true) ? {} : { everyCell };
  return {
    change: updatedFieldsSchema.parse(pick(false)),
    ...switched,
    light: desiredLrpUpdateSchema.parse(pick(true)),
  };
}

/**
 * Finds the line of the value at this path, assuming the layout of `editedText`. Falls back to the closest ancestor
 * found.
 */
function lineOf(text: string, path: readonly PropertyKey[]): number {
  const lines = text.split('\n');
  let found = 0;
  for (const part of path) {
    const next =
      typeof part === 'number' ? itemLine(lines, found, part) : keyLine(lines, found, String(part));
    if (next < 0) return found;
    found = next;
  }
  return found;
}

const keyLine = (lines: readonly string[], from: number, key: string): number =>
  lines.findIndex((line, at) => at >= from && line.replace(/^[\s-]*/, '').startsWith(`${key}:`));

/** The items of a list begin with the same indent and a hyphen. */
function itemLine(lines: readonly string[], from: number, index: number): number {
  const first = lines.findIndex((line, at) => at > from && /^\s*- /.test(line));
  const indent = /^\s*- /.exec(lines[first] ?? '')?.[0];
  if (indent === undefined) return -1;
  const items = lines.flatMap((line, at) => (at >= first && line.startsWith(indent) ? [at] : []));
  return items[index] ?? -1;
}

const mark = '# PROBLEM: ';

/** Inserts each problem above its line, working bottom-up so that line numbers stay valid. */
export const withProblems = (text: string, problems: readonly EditProblem[]): string =>
  problems
    .toReversed()
    .toSorted((a, b) => b.line - a.line)
    .reduce((lines, { problem, line }) => lines.toSpliced(line, 0, `${mark}${problem}`), text.split('\n'))
    .join('\n');

export const withoutProblem = (text: string): string =>
  text
    .split('\n')
    .filter((line) => !line.startsWith(mark))
    .join('\n');
