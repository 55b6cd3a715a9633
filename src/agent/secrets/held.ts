/**
 * The secrets and files of one container and its sidecars. Each value is a file named after its index in the list of
 * uses. A `note` file describes them for the next agent.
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

export const heldSecretsSchema = z.object({
  /** The secrets to mask in the container's output. */
  hidden: z.array(
    z.object({
      file: z.string(),
      name: z.string(),
      isRef: z.boolean().optional(),
      /** The routed domains. Set only for an application's own files, whose ordinary settings are not masked. */
      domains: z.array(z.string()).readonly().optional(),
    }),
  ),
  /** The names of the application and its services. */
  names: z.array(z.string()).optional(),
  /** The stamp of the assignment that the files reflect. */
  stamp: z.string().optional(),
  /** The stamp of the first values fetched. Any earlier values are unknown. */
  firstStamp: z.string().optional(),
  /** Pending signals: `SIGHUP`, or `SIGHUP proxy` for a sidecar. */
  owed: z.array(z.string()),
});
type Note = z.infer<typeof heldSecretsSchema>;

const spelledSchema = z.array(
  z.object({ kind: z.string(), name: z.string(), text: z.string(), isRef: z.boolean() }),
);

/** Linux refuses to start a program with a longer `NAME=VALUE`. */
const variableMaxBytes = 131_071;

const replacedMax = 9;

export interface Fetched {
  /** Index in the list of uses. */
  readonly at: number;
  readonly use: KnownUse;
  readonly value: Uint8Array;
  /** For an application's secret, the names of the application and its services. */
  readonly names?: readonly string[] | undefined;
  /** The hostnames of that application's routes. */
  readonly domains?: readonly string[] | undefined;
  /** The contents, if the secret is a directory. */
  readonly entries?: readonly DirectoryEntry[] | undefined;
}

export class HeldSecrets {
  readonly #directory: SecretDirectory;
  readonly #owner: string;
  /** Written last, so its absence means the files are incomplete. */
  #note: Note | undefined;
  #spelled: readonly Hidden[] = [];
  /** Values older than the previous one, by file. The log store may not have read their lines yet. */
  readonly #replaced = new Map<string, string[]>();
  #hide: Hide | undefined;

  constructor(directory: SecretDirectory, owner: string) {
    this.#directory = directory;
    this.#owner = owner;
    try {
      this.#note = heldSecretsSchema.parse(JSON.parse(this.#read('note').toString()));
    } catch {
      // Without a valid note, the cell fetches the values again.
    }
    try {
      this.#spelled = spelledSchema.parse(JSON.parse(this.#read('spelled').toString()));
    } catch {
      // Most definitions contain no literal passwords.
    }
  }

  /** Saves the definition's literal passwords, because a container's log outlives its assignment. */
  noteSpelled(spelled: readonly Hidden[]): void {
    if (this.#spelled.length > 0) return;
    this.#spelled = spelled;
    this.#hide = undefined;
    try {
      this.#directory.write(this.#owner, 'spelled', Buffer.from(JSON.stringify(spelled)));
    } catch {
      // A container without secrets must start even on a host without a tmpfs. The passwords stay in this agent's
      // memory.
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

  /**
   * Writes changed values and returns the signals to send. The signals are saved first, so they survive an agent crash.
   */
  rewrite(values: readonly Fetched[]): readonly string[] {
    const before = this.#note?.owed ?? [];
    const changed = values.filter(({ at, value }) => !this.#read(`${at}`).equals(value));
    const owed = [...new Set([...before, ...changed.flatMap(({ use }) => signalOf(use))])];
    this.#save({ hidden: [], ...this.#note, owed });
    for (const one of changed) {
      // The log may still contain the previous value.
      if (one.use.kind === 'secret') this.#keepOld(`${one.at}`);
      this.#write(one);
    }
    return owed;
  }

  signalled(stamp: string): void {
    this.#save({ hidden: [], ...this.#note, stamp, owed: [] });
  }

  /** Returns the spec with its secret mounts and variables added. */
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

  /** Returns a function that replaces references with their values. */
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
    // Cache the masking function, since a client may still be reading the log.
    this.hider();
    this.#directory.remove(this.#owner);
  }

  #keepOld(file: string): void {
    const older = [this.#read(`${file}.old`).toString(), ...(this.#replaced.get(file) ?? [])];
    this.#replaced.set(file, older.slice(0, replacedMax));
    this.#directory.write(this.#owner, `${file}.old`, this.#read(file));
  }

  /** Returns a secret's current and previous values, or its file contents if it is a directory. */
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

/** With no owner set, the file is world-readable in the container, because many programs drop root. */
function accessOf({ uid, gid, mode }: KnownUse): FileAccess {
  const usual = (uid ?? gid) === undefined ? '0444' : '0440';
  return { uid, gid, mode: Number.parseInt(mode ?? usual, 8) };
}

/** Validates the value here, because the engine's error message would include it. */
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
