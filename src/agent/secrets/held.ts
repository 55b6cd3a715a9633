/**
 * The secrets and files of one container. Each value is a file, named by its place in the list of uses. A note beside
 * them tells the next agent what they are.
 */
import { isUtf8 } from 'node:buffer';
import { z } from 'zod';
import { SkepError } from '../../base/core/errors.ts';
import type { FolderEntry } from '../../base/folder-archive.ts';
import { fillReferences } from '../../model/references.ts';
import { type KnownUse, pathOf, secretText } from '../../model/secret-use.ts';
import type { ContainerSpec } from '../core/container.ts';
import { type Hide, hiderOf } from '../core/hide-secrets.ts';
import type { FileAccess, SecretFolder } from './folder.ts';

const noteSchema = z.object({
  /** What is hidden in the output of the container. */
  hidden: z.array(z.object({ file: z.string(), name: z.string(), isRef: z.boolean().optional() })),
  /** The stamp of the assignment that the files follow. */
  stamp: z.string().optional(),
  /** Signals that the container has yet to get. */
  owed: z.array(z.string()),
});
type Note = z.infer<typeof noteSchema>;

/** Linux starts no program with a longer `NAME=VALUE`. */
const variableMaxBytes = 131_071;

export interface Fetched {
  /** Its place in the list of uses. */
  readonly at: number;
  readonly use: KnownUse;
  readonly value: Uint8Array;
  /** What is in it, if it is a folder. */
  readonly entries?: readonly FolderEntry[] | undefined;
}

export class HeldSecrets {
  readonly #folder: SecretFolder;
  readonly #owner: string;
  /** It is written last, so without it the files are not complete. */
  #note: Note | undefined;
  #hide: Hide | undefined;

  constructor(folder: SecretFolder, owner: string) {
    this.#folder = folder;
    this.#owner = owner;
    try {
      this.#note = noteSchema.parse(JSON.parse(this.#read('note').toString()));
    } catch {
      // The cell asks for the values again.
    }
  }

  get stamp(): string | undefined {
    return this.#note?.stamp;
  }

  has(uses: readonly KnownUse[]): boolean {
    return (
      this.#note !== undefined && uses.every((_, at) => this.#folder.read(this.#owner, `${at}`) !== undefined)
    );
  }

  fill(values: readonly Fetched[], stamp: string | undefined): void {
    for (const one of values) this.#write(one);
    const hidden = values.flatMap(({ at, use: { kind, name, ref } }) =>
      kind === 'secret' ? [{ file: `${at}`, name, isRef: ref !== undefined }] : [],
    );
    this.#save({ hidden, stamp, owed: [] });
  }

  /** Returns the signals to send. They are noted first, so that an agent that dies here loses none. */
  rewrite(values: readonly Fetched[]): readonly string[] {
    const { hidden = [], stamp, owed: before = [] } = this.#note ?? {};
    const changed = values.filter(({ at, value }) => !this.#read(`${at}`).equals(value));
    const owed = [...new Set([...before, ...changed.flatMap(({ use }) => use.signal ?? [])])];
    this.#save({ hidden, stamp, owed });
    for (const one of changed) {
      // The log may still have the value before.
      if (one.use.kind === 'secret')
        this.#folder.write(this.#owner, `${one.at}.old`, this.#read(`${one.at}`));
      this.#write(one);
    }
    return owed;
  }

  signalled(stamp: string): void {
    this.#save({ hidden: this.#note?.hidden ?? [], stamp, owed: [] });
  }

  /** The container with its mounts and variables. */
  addTo(spec: ContainerSpec, uses: readonly KnownUse[]): ContainerSpec {
    const files = uses.flatMap((use, at) =>
      (use.env ?? use.ref) === undefined
        ? [
            {
              source: this.#folder.pathOf(this.#owner, use.folder ? `${at}.d` : `${at}`),
              target: pathOf(use),
            },
          ]
        : [],
    );
    const variables = uses.flatMap((use, at) =>
      use.env === undefined ? [] : [{ name: use.env, value: variableOf(use, this.#read(`${at}`)) }],
    );
    const fill = this.filler(uses);
    return {
      ...spec,
      files,
      entrypoint: spec.entrypoint?.map(fill),
      args: spec.args.map(fill),
      env: [...variables, ...spec.env.map(({ name, value }) => ({ name, value: fill(value) }))],
    };
  }

  /** Puts the values in the place of their references. */
  filler(uses: readonly KnownUse[]): (text: string) => string {
    const values = new Map(
      uses.flatMap((use, at) =>
        use.ref === undefined ? [] : [[use.ref, variableOf(use, this.#read(`${at}`))]],
      ),
    );
    return (text) => fillReferences(text, values);
  }

  hider(): Hide {
    this.#hide ??= hiderOf(
      (this.#note?.hidden ?? []).flatMap(({ file, name, isRef }) =>
        [file, `${file}.old`].map((one) => ({ name, isRef, text: this.#read(one).toString() })),
      ),
    );
    return this.#hide;
  }

  remove(): void {
    // Somebody may still be reading the end of the log.
    this.hider();
    this.#folder.remove(this.#owner);
  }

  #read(name: string): Buffer {
    return Buffer.from(this.#folder.read(this.#owner, name) ?? []);
  }

  #write({ at, use, value, entries }: Fetched): void {
    if (entries !== undefined) this.#folder.writeFolder(this.#owner, `${at}.d`, entries, use);
    this.#folder.write(this.#owner, `${at}`, value, accessOf(use));
  }

  #save(note: Note): void {
    this.#folder.write(this.#owner, 'note', Buffer.from(JSON.stringify(note)));
    this.#note = note;
    this.#hide = undefined;
  }
}

/** Without an owner everybody in the container may read it, because many programs give up root. */
function accessOf({ uid, gid, mode }: KnownUse): FileAccess {
  const usual = (uid ?? gid) === undefined ? '0444' : '0440';
  return { uid, gid, mode: Number.parseInt(mode ?? usual, 8) };
}

/** The engine would refuse it too, but with the value in its answer. */
function variableOf(use: KnownUse, value: Buffer): string {
  const isText = isUtf8(value) && !value.includes(0);
  if (isText && Buffer.byteLength(`${use.env ?? use.ref}=`) + value.length <= variableMaxBytes)
    return value.toString();
  const why = isText ? 'is larger than 128 KiB' : 'is not text';
  throw new SkepError(
    'InvalidRequest',
    `${secretText(use)} ${why}, so it cannot be the variable ${use.env ?? use.ref}: use a file`,
  );
}
