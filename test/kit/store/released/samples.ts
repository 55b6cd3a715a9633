/** Builds a few values that a zod schema accepts, and that together use all of its fields and enum values. */
import { z } from 'zod';
import { seededRng } from '../../../../src/base/core/rng.ts';
import { storedFields } from '../../../repo/stored-fields.ts';
import { candidateNumbers, candidateStrings, knownValues } from './candidates.ts';

type Schema = z.core.$ZodType;

interface Sample {
  readonly value: unknown;
  /** The fields that the value uses, in the notation of `storedFields`. */
  readonly fields: readonly string[];
}

const maxAttempts = 6;
const maxItems = 30;
const maxIdleRounds = 12;

const accepts = (schema: Schema, value: unknown): boolean => z.safeParse(schema, value).success;
const below = (path: string, name: string): string => (path === '' ? name : `${path}.${name}`);
const fieldsOf = (schema: Schema): string[] =>
  storedFields({ '': schema as z.ZodType }).map((line) => line.trim());

const without = (all: ReadonlySet<string>, some: readonly string[]): Set<string> =>
  new Set([...all].filter((field) => !some.includes(field)));

const scalars = new Map<Schema, readonly unknown[]>();

function scalarsFor(schema: Schema): readonly unknown[] {
  const values =
    scalars.get(schema) ??
    [...candidateStrings, ...candidateNumbers, true].filter((value) => accepts(schema, value));
  scalars.set(schema, values);
  return values;
}

function objectOf(entries: readonly (readonly [string, Sample])[]): Sample {
  return {
    value: Object.fromEntries(entries.map(([name, { value }]) => [name, value])),
    fields: entries.flatMap(([, { fields }]) => fields),
  };
}

class Sampler {
  /** Optional fields and alternatives are only used while they lead to one of these. */
  missing = new Set<string>();
  readonly #rng = seededRng(1);
  #next = (count: number): number => Math.floor(this.#rng.next() * count);

  /** @param isRetry whether a refinement further up has rejected the first choice */
  sample(schema: Schema, path: string, isRetry = false): Sample | undefined {
    const known = knownValues[path.slice(path.lastIndexOf('.') + 1)];
    if (known !== undefined && accepts(schema, known)) return { value: known, fields: [] };

    for (let attempt = 0; attempt < maxAttempts; attempt++) {
      const sample = this.#propose(schema, path, isRetry || attempt > 0);
      if (sample === undefined || accepts(schema, sample.value)) return sample;
    }
    return undefined;
  }

  #propose(schema: Schema, path: string, isRetry: boolean): Sample | undefined {
    if (schema instanceof z.ZodObject) return this.#object(schema, path, isRetry);
    if (schema instanceof z.ZodArray) return this.#array(schema, path, isRetry);
    if (schema instanceof z.ZodRecord) return this.#record(schema, path, isRetry);
    if (schema instanceof z.ZodPipe) return this.sample(schema.in, path, isRetry);

    if (schema instanceof z.ZodUnion)
      return this.#choose(
        schema.options.flatMap((option) => this.sample(option, path, isRetry) ?? []),
        isRetry,
      );
    if (schema instanceof z.ZodEnum || schema instanceof z.ZodLiteral) {
      const values = schema instanceof z.ZodEnum ? schema.options : [...schema.values];
      const samples = values.map((value) => ({ value, fields: [`${path}=${value}`] }));
      return this.#choose(samples, isRetry);
    }
    if (schema instanceof z.ZodTuple) {
      const items = schema.def.items.flatMap((item) => this.sample(item, path, isRetry) ?? []);
      return { value: items.map(({ value }) => value), fields: items.flatMap(({ fields }) => fields) };
    }
    if (schema instanceof z.ZodIntersection) {
      const sides = [schema.def.left, schema.def.right].flatMap((side) => this.sample(side, path) ?? []);
      const value: unknown = Object.assign({}, ...sides.map((side) => side.value));
      return { value, fields: sides.flatMap(({ fields }) => fields) };
    }
    if ('unwrap' in schema && typeof schema.unwrap === 'function')
      return this.sample(schema.unwrap(), path, isRetry);

    const values = scalarsFor(schema);
    const value = values[isRetry ? this.#next(values.length) : 0];
    return value === undefined ? undefined : { value, fields: [] };
  }

  #gain = ({ fields }: Sample): number => new Set(fields.filter((field) => this.missing.has(field))).size;

  #leadsToMissing = (path: string): boolean => [...this.missing].some((field) => field.startsWith(path));

  #choose(samples: readonly Sample[], isRetry: boolean): Sample | undefined {
    if (isRetry) return samples[this.#next(samples.length)];
    return samples.toSorted((a, b) => this.#gain(b) - this.#gain(a))[0];
  }

  #object(schema: z.ZodObject, path: string, isRetry: boolean): Sample | undefined {
    const required: [string, Sample][] = [];
    const optional: [string, Sample][] = [];
    for (const [name, inner] of Object.entries<Schema>(schema.shape)) {
      const isOptional = accepts(inner, undefined);
      // Sampling a large subtree is slow, so skip those that have nothing to add.
      if (isOptional && !isRetry && !this.#leadsToMissing(below(path, name))) continue;

      const found = this.sample(inner, below(path, name), isRetry && this.#next(3) === 0);
      if (found === undefined && !isOptional) return undefined;
      if (found === undefined) continue;

      const sample = { value: found.value, fields: [below(path, name), ...found.fields] };
      (isOptional ? optional : required).push([name, sample]);
    }

    // A retry leaves out some of them, because one may be the reason for the rejection.
    const wanted = optional.filter(
      ([, sample]) => this.#gain(sample) > 0 && !(isRetry && this.#next(3) === 0),
    );
    const isValid = (entries: typeof required): boolean => accepts(schema, objectOf(entries).value);
    if (isValid([...required, ...wanted])) return objectOf([...required, ...wanted]);

    // Some fields require or exclude each other.
    const kept = [...required];
    for (const entry of wanted) {
      const companions = [[], ...optional.map((other) => [other])];
      const added = companions.find((others) => isValid([...kept, ...others, entry]));
      if (added !== undefined) kept.push(...added, entry);
    }
    if (!isValid(kept)) kept.push(...optional.filter((entry) => isValid([...kept, entry])).slice(0, 1));
    return objectOf(kept);
  }

  #array(schema: z.ZodArray, path: string, isRetry: boolean): Sample {
    const missing = this.missing;
    const items: unknown[] = [];
    const fields: string[] = [];
    while (items.length < maxItems) {
      const item = this.sample(schema.element, path, isRetry);
      if (item === undefined) break;
      const isUseful = this.#gain(item) > 0 && accepts(schema, [...items, item.value]);
      if (items.length > 0 && !isUseful && (items.length > 1 || accepts(schema, items))) break;

      items.push(item.value);
      fields.push(...item.fields);
      this.missing = without(this.missing, item.fields);
    }
    this.missing = missing;
    return { value: items, fields };
  }

  #record(schema: z.ZodRecord, path: string, isRetry: boolean): Sample {
    const key = this.sample(schema.keyType, '', isRetry);
    const item = this.sample(schema.valueType, below(path, '*'), isRetry);
    if (key === undefined || item === undefined) return { value: {}, fields: [] };

    const names = schema.keyType instanceof z.ZodEnum ? schema.keyType.options : [key.value];
    const sample = { value: item.value, fields: [below(path, '*'), ...item.fields] };
    return objectOf(names.map((name) => [String(name), sample]));
  }
}

/** The first value has only the required fields. `missing` lists the fields that no value could use. */
export function samplesOf(schema: Schema): { values: unknown[]; missing: string[] } {
  const sampler = new Sampler();
  const values: unknown[] = [];
  let missing = new Set(fieldsOf(schema));

  for (let idleRounds = 0; idleRounds < maxIdleRounds && (missing.size > 0 || values.length === 0); ) {
    const sample = sampler.sample(schema, '', idleRounds > 0);
    const left = without(missing, sample?.fields ?? []);
    const isUseful = sample !== undefined && (left.size < missing.size || values.length === 0);
    if (isUseful) values.push(sample.value);

    idleRounds = isUseful ? 0 : idleRounds + 1;
    missing = left;
    sampler.missing = left;
  }
  return { values, missing: [...missing] };
}
