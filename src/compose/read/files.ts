/** Reads a project's files and caches their parsed YAML. */
import { type EnvEntry, readEnvFile } from './env-file.ts';
import type { Path, Place } from './finding.ts';
import type { Lookup } from './interpolate.ts';
import { newlinesIn } from './pasted.ts';
import { isRemote } from './paths.ts';
import { maxFileBytes, type ReadRequest } from './reading.ts';
import type { Report } from './report.ts';
import type { Mapping } from './tree.ts';
import { readYaml } from './yaml-tree.ts';

/** A file, and the line that references it. */
export interface Wanted {
  readonly file: string;
  readonly place: Place;
  readonly path: Path;
  readonly isOptional?: boolean;
}

export const givenFile = (file: string): Wanted => ({ file, place: { file, line: 0 }, path: [] });

export class Files {
  readonly #read: ReadRequest['read'];
  readonly #report: Report;
  readonly #documents = new Map<string, readonly Mapping[] | undefined>();

  constructor(read: ReadRequest['read'], report: Report) {
    this.#read = read;
    this.#report = report;
  }

  /** Returns the file's text, without a byte-order mark and with Unix line endings. */
  text({ file, place, path, isOptional }: Wanted): string | undefined {
    const refuse = (text: string) => this.#report.refuse(place, path, text);
    if (isRemote(file))
      return refuse('Remote files are not supported. Download the file and use the local copy.');
    let text: string | undefined;
    try {
      text = this.#read(file);
    } catch (error) {
      const { message, hint } = error as { readonly message?: string; readonly hint?: string };
      return refuse(`${message ?? 'The file cannot be read'}${hint ? `; ${hint}` : ''}`);
    }
    if (text === undefined) return isOptional ? undefined : refuse(`The file ${file} does not exist.`);
    if (text.length > maxFileBytes) return refuse(`The file ${file} exceeds the 1 MiB limit.`);
    this.#report.spend(10 + (text.length >> 5), place);
    const unix = text.replace(/^\ufeff+/, '').replace(/\r{1,2}\n|\r/g, '\n');
    const broken = /[^\P{Cc}\t\n\u0085]|\ufffd/u.exec(unix);
    if (!broken) return unix;
    const line = 1 + newlinesIn(unix.slice(0, broken.index));
    const advice = 'Retype the line and save the file as UTF-8.';
    return this.#report.refuse(
      { file, line },
      [],
      `This line contains an invalid or control character. ${advice}`,
    );
  }

  yaml(wanted: Wanted): readonly Mapping[] | undefined {
    if (!this.#documents.has(wanted.file)) {
      const text = this.text(wanted);
      this.#documents.set(
        wanted.file,
        text === undefined ? undefined : readYaml(text, wanted.file, this.#report),
      );
    }
    return this.#documents.get(wanted.file);
  }

  /** The variables of env files. A later file wins. */
  variables(
    files: readonly (Wanted & { readonly isRaw?: boolean })[],
    lookup: Lookup,
  ): Map<string, EnvEntry> {
    const entries = new Map<string, EnvEntry>();
    for (const wanted of files) {
      const text = this.text(wanted);
      if (text !== undefined) readEnvFile({ ...wanted, text }, entries, { lookup, report: this.#report });
    }
    return entries;
  }

  /** Looks up a variable in `outer`, then in the files. */
  lookup(files: readonly Wanted[], outer: Lookup): Lookup {
    const entries = this.variables(files, outer);
    return (name) => {
      const entry = entries.get(name);
      return outer(name) ?? (entry && { text: entry.text, from: '.env' });
    };
  }
}
