/** A location in a project, with methods for reporting findings there. */
import { isRecord } from '../../base/core/collections.ts';
import { SkepError } from '../../base/core/errors.ts';
import { type Finding, keyOf, type Path, type Place } from '../read/finding.ts';
import type { Part, Sources } from '../read/reading.ts';

export class Location {
  readonly #sources: Sources;
  readonly #findings: Finding[];
  readonly path: Path;

  constructor(sources: Sources, findings: Finding[], path: Path = []) {
    this.#sources = sources;
    this.#findings = findings;
    this.path = path;
  }

  at(...steps: Path): Location {
    return new Location(this.#sources, this.#findings, [...this.path, ...steps]);
  }

  get parts(): readonly Part[] {
    return this.#sources.parts(this.path);
  }

  get place(): Place & { readonly key: string } {
    return { ...this.#sources.place(this.path), key: keyOf(this.path) };
  }

  /** For settings that would lose data, expose something, or not run at all. */
  refuse(text: string): undefined {
    return this.say('refused', text);
  }

  /** The application runs, but not as the file specifies. */
  warn(text: string): undefined {
    return this.say('warning', text);
  }

  /** The setting is honoured, with a caveat that the operator should know about. */
  note(text: string): undefined {
    return this.say('note', text);
  }

  /** Runs one of the server's validations and reports its error as a finding. */
  check(run: () => void): void {
    try {
      run();
    } catch (error) {
      if (!(error instanceof SkepError)) throw error;
      this.refuse(`${error.message}.`);
    }
  }

  say(severity: Finding['severity'], text: string): undefined {
    this.#findings.push({ severity, ...this.place, text });
  }
}

/** Calls `visit` for the value and everything inside it. It goes no deeper where `visit` returns false. */
export function walk(value: unknown, path: Path, visit: (value: unknown, path: Path) => boolean): void {
  if (!visit(value, path)) return;
  if (Array.isArray(value)) value.forEach((item, at) => walk(item, [...path, at], visit));
  else if (isRecord(value))
    for (const [key, item] of Object.entries(value)) walk(item, [...path, key], visit);
}

/** Omits empty lists, so that a definition contains only what the file sets. */
export const some = <T>(list: readonly T[] | undefined): T[] | undefined =>
  list === undefined || list.length === 0 ? undefined : [...list];

export const distinct = <T>(list: readonly T[]): T[] => [
  ...new Map(list.map((one) => [JSON.stringify(one), one])).values(),
];

/** Splits `key=value` or `host:port` at the first separator. */
export function cut(text: string, separator: string | RegExp): [string, string | undefined] {
  const at = typeof separator === 'string' ? text.indexOf(separator) : text.search(separator);
  return at < 0 ? [text, undefined] : [text.slice(0, at), text.slice(at + 1)];
}
