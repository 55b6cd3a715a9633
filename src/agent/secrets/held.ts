/**
 * The secrets and files of one container and its sidecars. Each value is a file, named by its place in the list of uses. A note beside
 * them tells the next agent what they are.
 */

import { isUtf8 } from 'node:buffer';
import { z } from 'zod';
import { SkepError } from '../../base/core/errors.ts';
import type { DirectoryEntry } from '../../base/directory-archive.ts';
import { fillReferences } from '../../model/references.ts';
import { type KnownUse, pathOf, secretText } from '../../model/secret-use.ts';
import type { ContainerSpec } from '../core/container.ts';
import { type Hidden, type Hide, hiderOf, isPasswordRef, valuesIn, type Work } from '../core/hide-secrets.ts';
import { isPlainSetting, withoutPlainSettings } from './core/plain-settings.ts';
import type { FileAccess, SecretDirectory } from './directory.ts';

const noteSchema = z.object({
  /** What is hidden in the output of the container. */
  hidden: z.array(
    z.object({
      file: z.string(),
      name: z.string(),
      isRef: z.boolean().optional(),
      /** The routed domains. Set only for an application's own files, whose ordinary settings are not masked. */
      domains: z.array(z.string()).readonly().optional(),
    }),
  ),
  /** The names of its application and of the services in that. */
  names: z.array(z.string()).optional(),
  /** The stamp of the assignment that the files follow. */
  stamp: z.string().optional(),
  /** The stamp of the first values that it got. It has lost any that were before them. */
  firstStamp: z.string().optional(),
  /** Signals that the containers have yet to get: `SIGHUP`, or `SIGHUP proxy` for a sidecar. */
  owed: z.array(z.string()),
});
type Note = z.infer<typeof noteSchema>;

const spelledSchema = z.array(
  z.object({ kind: z.string(), name: z.string(), text: z.string(), isRef: z.boolean() }),
);

/** Linux starts no program with a longer `NAME=VALUE`. */
const variableMaxBytes = 131_071;

const replacedMax = 9;

export interface Fetched {
  /** Its place in the list of uses. */
  readonly at: number;
  readonly use: KnownUse;
  readonly value: Uint8Array;
  /** For a secret of an application: the names of that and of its services. */
  readonly names?: readonly string[] | undefined;
  /** The hostnames of that application's routes. */
  readonly domains?: readonly string[] | undefined;
  /** What is in it, if it is a directory. */
  readonly entries?: readonly DirectoryEntry[] | undefined;
}

export class HeldSecrets {
  readonly #directory: SecretDirectory;
  readonly #owner: string;
  /** It is written last, so without it the files are not complete. */
  #note: Note | undefined;
  #spelled: readonly Hidden[] = [];
  /** By file: older values than the one before, whose lines the store of logs may not have read yet. */
  readonly #replaced = new Map<string, string[]>();
  #hide: Hide | undefined;

  constructor(directory: SecretDirectory, owner: string) {
    this.#directory = directory;
    this.#owner = owner;
    try {
      this.#note = noteSchema.parse(JSON.parse(this.#read('note').toString()));
    } catch {
      // The cell asks for the values again.
    }
    try {
      this.#spelled = spelledSchema.parse(JSON.parse(this.#read('spelled').toString()));
    } catch {
      // Most definitions spell out no password.
    }
  }

  /** The log of a container outlives its assignment, so the passwords of its definition are noted too. */
  noteSpelled(spelled: readonly Hidden[]): void {
    if (this.#spelled.length > 0) return;
    this.#spelled = spelled;
    this.#hide = undefined;
    try {
      this.#directory.write(this.#owner, 'spelled', Buffer.from(JSON.stringify(spelled)));
    } catch {
      // A container without secrets also starts on a host without a tmpfs. This agent still knows them.
    }
  }

  get stamp(): string | undefined {
    return this.#note?.stamp;
  }

  get firstStamp(): string | undefined {
    return this.#note?.firstStamp;
  }

  knows(what: 'secrets' | 'passwords'): boolean {
    return what === 'secrets' ? this.#note !== undefined : this.#spelled.length > 0;
  }

  has(uses: readonly KnownUse[]): boolean {
    return (
      this.#note !== undefined &&
      uses.every((_, at) => this.#directory.read(this.#owner, `${at}`) !== undefined)
    );
  }

  fill(values: readonly Fetched[], work: Work, stamp: string | undefined): void {
    for (const one of values) this.#write(one);
    const hidden = values
      .filter((one) => one.use.kind === 'secret' && !isHarmless(one, work))
      .map(({ at, use: { name, ref, env }, names, domains = [] }) => ({
        file: `${at}`,
        name,
        isRef: ref !== undefined,
        ...(names && (ref ?? env) === undefined && { domains }),
      }));
    const names = [...new Set(values.flatMap((one) => one.names ?? []))];
    this.#save({ hidden, names, stamp, firstStamp: stamp, owed: [] });
  }

  /** Returns the signals to send. They are noted first, so that an agent that dies here loses none. */
  rewrite(values: readonly Fetched[]): readonly string[] {
    const before = this.#note?.owed ?? [];
    const changed = values.filter(({ at, value }) => !this.#read(`${at}`).equals(value));
    const owed = [...new Set([...before, ...changed.flatMap(({ use }) => signalOf(use))])];
    this.#save({ hidden: [], ...this.#note, owed });
    for (const one of changed) {
      // The log may still have the value before.
      if (one.use.kind === 'secret') this.#keepOld(`${one.at}`);
      this.#write(one);
    }
    return owed;
  }

  signalled(stamp: string): void {
    this.#save({ hidden: [], ...this.#note, stamp, owed: [] });
  }

  /** The container with its mounts and variables. */
  addTo(spec: ContainerSpec, uses: readonly KnownUse[]): ContainerSpec {
    const { sidecar } = spec.identity;
    const secretsStamp = this.firstStamp;
    const files = uses.flatMap((use, at) =>
      use.sidecar === sidecar && (use.env ?? use.ref) === undefined
        ? [
            {
              source: this.#directory.pathOf(this.#owner, use.folder ? `${at}.d` : `${at}`),
              target: pathOf(use),
            },
          ]
        : [],
    );
    const variables = uses.flatMap((use, at) =>
      use.sidecar !== sidecar || use.env === undefined
        ? []
        : [{ name: use.env, value: variableOf(use, this.#read(`${at}`)) }],
    );
    const fill = this.filler(uses, sidecar);
    return {
      ...spec,
      identity: { ...spec.identity, ...(secretsStamp && { secretsStamp }) },
      files,
      entrypoint: spec.entrypoint?.map(fill),
      args: spec.args.map(fill),
      env: [...variables, ...spec.env.map(({ name, value }) => ({ name, value: fill(value) }))],
    };
  }

  /** Puts the values in the place of their references. */
  filler(uses: readonly KnownUse[], sidecar: string | undefined): (text: string) => string {
    const values = new Map(
      uses.flatMap((use, at) =>
        use.sidecar !== sidecar || use.ref === undefined
          ? []
          : [[use.ref, variableOf(use, this.#read(`${at}`))]],
      ),
    );
    return (text) => fillReferences(text, values);
  }

  hider(): Hide {
    const { hidden = [], names = [] } = this.#note ?? {};
    this.#hide ??= hiderOf([
      ...hidden.flatMap(({ file, name, isRef, domains }) =>
        this.#textsOf(file)
          .map((text) => (domains ? withoutPlainSettings(text, domains) : text))
          .flatMap((text) => [
            { name, isRef, text },
            ...valuesIn(text, names).map((value) => ({ name, isRef: true, text: value })),
          ]),
      ),
      ...this.#spelled,
    ]);
    return this.#hide;
  }

  remove(): void {
    // Somebody may still be reading the end of the log.
    this.hider();
    this.#directory.remove(this.#owner);
  }

  #keepOld(file: string): void {
    const older = [this.#read(`${file}.old`).toString(), ...(this.#replaced.get(file) ?? [])];
    this.#replaced.set(file, older.slice(0, replacedMax));
    this.#directory.write(this.#owner, `${file}.old`, this.#read(file));
  }

  /** The value and those before it, or the files of a directory. */
  #textsOf(file: string): string[] {
    const files = this.#directory.readFolder(this.#owner, `${file}.d`)?.filter((one) => isUtf8(one));
    const values = files ?? [this.#read(file), this.#read(`${file}.old`)];
    return [...values.map((one) => Buffer.from(one).toString()), ...(this.#replaced.get(file) ?? [])];
  }

  #read(name: string): Buffer {
    return Buffer.from(this.#directory.read(this.#owner, name) ?? []);
  }

  #write({ at, use, value, entries }: Fetched): void {
    if (entries !== undefined) this.#directory.writeFolder(this.#owner, `${at}.d`, entries, use);
    this.#directory.write(this.#owner, `${at}`, value, accessOf(use));
  }

  #save(note: Note): void {
    this.#directory.write(this.#owner, 'note', Buffer.from(JSON.stringify(note)));
    this.#note = note;
    this.#hide = undefined;
  }
}

const signalOf = ({ signal, sidecar }: KnownUse): string[] =>
  signal === undefined ? [] : [sidecar === undefined ? signal : `${signal} ${sidecar}`];

/**
 * An ordinary setting from the application's files, or a name as in `POSTGRES_DB=shop`. Masking it would spoil the log.
 * If another secret of the instance has the same value, that one still masks it.
 */
function isHarmless({ use: { ref }, value, names, domains = [] }: Fetched, work: Work): boolean {
  if (ref === undefined || names === undefined) return false;
  const text = Buffer.from(value).toString();
  return (names.includes(text) || isPlainSetting(ref, text, domains)) && !isPasswordRef(ref, work);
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
    `${secretText(use)} ${why}, so it cannot be used as the environment variable ${use.env ?? use.ref}: mount it as a file`,
  );
}
