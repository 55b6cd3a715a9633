/** Validates external input. Errors list each invalid field, its value and the rule it breaks. */
import { z } from 'zod';
import { isRecord } from '../base/core/collections.ts';
import { SkepError, type Violation, violationsText } from '../base/core/errors.ts';
import { didYouMean } from '../base/core/words.ts';

interface Hinted extends Violation {
  readonly hint?: string | undefined;
}

const valueMaxChars = 60;
const violationsMax = 20;
/** Deeper than any legitimate input. Unbounded nesting would overflow the stack. */
const depthMax = 64;

/** Error messages never include values in or under these fields. */
const secretFields = 'env base64 login password s3 ssh setup main token key secret url variables'.split(' ');

/**
 * Validates `input` and returns it with defaults applied. Throws `InvalidRequest`, with the first invalid field in
 * `field` and the full list in the message. Unknown fields are rejected at any depth.
 * @param what the input's name for errors without a field, such as `body` or `query`
 */
export function validate<T extends z.ZodType>(schema: T, input: unknown, what: string): z.infer<T> {
  if (isTooDeep(input)) {
    const message = `is nested more than ${depthMax} levels deep`;
    throw invalid([{ field: '', message }], { field: '', message }, what);
  }
  const parsed = schema.safeParse(input, { error: phrase });
  const violations = parsed.success
    ? unknownFields(input, parsed.data, '', knownFields(schema))
    : firstOfEach(parsed.error.issues.flatMap((issue) => violationsOf(issue, input, schema)));
  const [first] = violations;
  if (first === undefined) return parsed.data as z.infer<T>;
  throw invalid(violations, first, what);
}

/** Traverses breadth-first, so that the check itself cannot overflow the stack. */
function isTooDeep(input: unknown): boolean {
  let level: unknown[] = [input];
  for (let depth = 0; level.length > 0; depth++) {
    if (depth > depthMax) return true;
    level = level.flatMap((value) =>
      typeof value === 'object' && value !== null ? Object.values(value) : [],
    );
  }
  return false;
}

function invalid(violations: readonly Hinted[], first: Hinted, what: string): SkepError {
  const told = violations
    .slice(0, violationsMax)
    .map(({ field, message }) => ({ field: field || what, message }));
  if (violations.length > violationsMax)
    told.push({ field: '', message: `and ${violations.length - violationsMax} more` });
  const hint = violations.find((violation) => violation.hint !== undefined)?.hint;
  return new SkepError('InvalidRequest', violationsText(told), {
    field: first.field || what,
    hint,
    violations: told,
  });
}

/** Keeps only the first error per field. For example, an empty field needs no second error about allowed characters. */
function firstOfEach(violations: readonly Hinted[]): Hinted[] {
  return violations.filter(
    ({ field }, i) => field === '' || violations.findIndex((other) => other.field === field) === i,
  );
}

function violationsOf(issue: z.core.$ZodIssue, input: unknown, schema: z.ZodType): Hinted[] {
  const field = fieldName(issue.path);
  if (issue.code === 'unrecognized_keys') {
    const known = issue.path.length === 0 ? knownFields(schema) : [];
    return issue.keys.map((key) => unknownField(field, key, known));
  }
  const value = valueAt(input, issue.path);
  const isSecret = secretFields.some((name) => issue.path.includes(name));
  const shown =
    value === undefined || typeof value === 'object' || isSecret
      ? ''
      : ` (got ${clip(JSON.stringify(value))})`;
  return [{ field, message: issue.message + shown }];
}

function unknownField(parent: string, key: string, known: readonly string[]): Hinted {
  const field = parent === '' ? key : `${parent}.${key}`;
  const hint = didYouMean(key, known) ?? (known.length > 0 ? `valid fields: ${known.join(', ')}` : undefined);
  return { field: clip(field), message: 'is not a known field', hint };
}

/** Fields that the schema dropped because it does not know them. */
function unknownFields(input: unknown, output: unknown, parent: string, known: readonly string[]): Hinted[] {
  if (Array.isArray(input) && Array.isArray(output)) {
    if (input.length !== output.length) return [];
    return input.flatMap((entry, i) => unknownFields(entry, output[i], `${parent}.${i}`, []));
  }
  if (!isRecord(input) || !isRecord(output)) return [];
  return Object.entries(input).flatMap(([key, value]) => {
    if (!Object.hasOwn(output, key)) {
      return [unknownField(parent, key, known.length > 0 ? known : Object.keys(output))];
    }
    return unknownFields(value, output[key], parent === '' ? key : `${parent}.${key}`, []);
  });
}

function knownFields(schema: z.ZodType): readonly string[] {
  return schema instanceof z.ZodObject ? Object.keys(schema.shape) : [];
}

const fieldName = (path: readonly PropertyKey[]): string => path.map(String).join('.');

function valueAt(input: unknown, path: readonly PropertyKey[]): unknown {
  let value = input;
  for (const part of path) {
    if (typeof value !== 'object' || value === null) return undefined;
    value = (value as Record<PropertyKey, unknown>)[part];
  }
  return value;
}

function clip(text: string): string {
  return text.length <= valueMaxChars ? text : `${text.slice(0, valueMaxChars)}…`;
}

const units: Readonly<Record<string, string>> = { string: ' characters', array: ' entries' };

/** Words a violation to follow the field name. Messages defined in the schema take precedence. */
export function phrase(issue: z.core.$ZodRawIssue): string | undefined {
  switch (issue.code) {
    case 'invalid_type':
      if (issue.input === undefined) return 'is required';
      if (issue.expected === 'int') return 'must be an integer';
      if (issue.expected === 'record') return 'must be an object';
      return `must be ${/^[aeiou]/.test(issue.expected) ? 'an' : 'a'} ${issue.expected}`;
    case 'too_small':
      return units[issue.origin] === undefined
        ? `must be at least ${issue.minimum}`
        : `must have at least ${issue.minimum}${units[issue.origin]}`;
    case 'too_big':
      return `must ${units[issue.origin] === undefined ? 'be' : 'have'} at most ${issue.maximum}${units[issue.origin] ?? ''}`;
    case 'invalid_value':
      return `must be ${issue.values.length > 1 ? 'one of ' : ''}${issue.values.map(String).join(', ')}`;
    case 'invalid_union':
      return 'is not a known kind';
    default:
      return undefined;
  }
}
