/** Restic repositories in memory, for servers and cells on a virtual clock.  */
import type { OpenRepository, Repositories } from '../../../src/agent/volumes/backups/ports.ts';
import {
  backupTag,
  bytesTag,
  snapshotsIn,
  tagsOf,
  unfinishedTag,
} from '../../../src/agent/volumes/core/restic-text.ts';
import type { Clock } from '../../../src/base/clock.ts';
import { SkepError } from '../../../src/base/core/errors.ts';
import type { FileRepositories, FileRepository } from '../../../src/base/file-repository.ts';
import type { Tagged } from '../../../src/model/backup-manifest.ts';
import type { Repository } from '../../../src/model/volume-backup.ts';
import type { ApiContext } from '../../../src/server/context.ts';
import { backupMagic } from '../../../src/store/core/backup-format.ts';

interface Snapshot extends Tagged {
  readonly files: Readonly<Record<string, Uint8Array>>;
}

interface Stored {
  readonly seed: string;
  passwords: string[];
  /**
   * A check detects the damage if it reads at least `foundFrom` percent. After that, only a full read detects it again.
   */
  damage?: { readonly foundFrom: number; readonly isRead?: true } | undefined;
  /** The oldest first. */
  snapshots: Snapshot[];
}

export class MemoryTarget {
  /** The size of the next volume backups. */
  volumeBytes = 1_000;
  /** Repositories, keyed by target. */
  readonly all = new Map<string, Stored>();
  /** What simulated disks have backed up, by snapshot ID. */
  readonly volumeFiles = new Map<string, ReadonlyMap<string, string>>();
  /** Each change, such as `write /b/store`. */
  readonly changes: string[] = [];
  /** Called before each operation, with a description as in `changes`. Throw to inject a fault. */
  trouble: (what: string) => void = () => undefined;
  isLocal = false;
  readonly #clock: Pick<Clock, 'now'>;
  #ids = 0;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  readonly files: FileRepositories = { open: (repository, _signal, use) => use(this.open(repository)) };
  readonly volumes: Repositories = { open: (repository, _signal, use) => use(this.openVolume(repository)) };

  /**
   * The components a server needs for `skep backup to`. The store backup is a stub, and the passphrase encrypts
   * nothing.
   */
  serverParts(): Pick<ApiContext, 'repositories' | 'backups' | 'backupLock'> {
    const unused = () => Promise.reject(new Error('a server in memory keeps no backups'));
    async function* stream() {
      yield Buffer.from(backupMagic);
    }
    return {
      repositories: this.files,
      backups: { list: unused, save: unused, remove: unused, stream },
      backupLock: {
        lockFor: async (passphrase) => ({
          publicKey: passphrase.replaceAll(' ', '-').padEnd(43, '_'),
          salt: 's'.repeat(22),
        }),
        setPassphrase: async () => undefined,
      },
    };
  }

  #use({ target, keys }: Repository, action = 'read'): Stored {
    this.trouble(`${action} ${target}`);
    const stored = this.all.get(target);
    if (stored === undefined)
      throw new SkepError('ResourceNotFound', `${target} does not contain a repository`);
    if (!stored.passwords.includes(keys.password))
      throw new SkepError('ResourceExists', `${target} refuses the password`);
    if (action !== 'read') this.changes.push(`${action} ${target}`);
    return stored;
  }

  open(repository: Repository): FileRepository {
    const { target, keys } = repository;
    const use = (action?: string) => this.#use(repository, action);
    const write: FileRepository['write'] = async (files, tags) => {
      const id = (++this.#ids).toString(16).padStart(8, '0');
      use('write').snapshots.push({ id, at: this.#clock.now(), tags, files });
      return id;
    };
    return {
      isLocal: async () => this.isLocal,
      create: async () => {
        this.trouble(`create ${target}`);
        this.changes.push(`create ${target}`);
        this.all.set(target, { seed: `seed ${++this.#ids}`, passwords: [keys.password], snapshots: [] });
      },
      snapshots: async () => use().snapshots.toReversed(),
      async read(id, file, onChunk) {
        const content = use().snapshots.find((one) => one.id === id)?.files[file];
        if (content === undefined) throw new SkepError('Unavailable', `${id} has no ${file}`);
        await onChunk(Buffer.from(content));
      },
      write,
      writeStream: async (_file, _input, tags) => void (await write({}, tags)),

      async forget(ids) {
        if (ids.length > 0) use('forget').snapshots = use().snapshots.filter(({ id }) => !ids.includes(id));
      },
      prune: async () => void use('prune'),
      check: async (percent) => {
        this.trouble(`check ${target}`);
        const stored = use();
        if (percent < (stored.damage?.foundFrom ?? Infinity)) return;
        stored.damage = { foundFrom: 100, isRead: true };
        throw new SkepError('Unavailable', 'pack 4f2a does not match its hash');
      },
      seed: async () => use().seed,
      addPassword: async (password) => void use('key').passwords.push(password),
      otherKeys: async () => use().passwords.filter((one) => one !== keys.password),
      removeKey: async (id) => void use('key').passwords.splice(use().passwords.indexOf(id), 1),
    };
  }

  openVolume(repository: Repository): OpenRepository {
    const open = this.open(repository);
    const asRestic = ({ id, at, tags }: Tagged) => ({ id, time: new Date(at).toISOString(), tags });
    return {
      isLocal: open.isLocal,
      space: async () => undefined,
      create: open.create,
      snapshots: async () => snapshotsIn(JSON.stringify((await open.snapshots()).map(asRestic))),
      pass: async (_folder, { notes }) => ({
        id: await open.write({}, tagsOf(notes)),
        bytes: this.volumeBytes,
        addedBytes: 10,
      }),
      finish: async ({ id, bytes }) => {
        const stored = this.#use(repository, 'write');
        const finished = (tags: readonly string[]) => [
          ...tags.filter((tag) => tag !== unfinishedTag),
          backupTag,
          bytesTag(bytes),
        ];
        stored.snapshots = stored.snapshots.map((one) =>
          one.id === id ? { ...one, tags: finished(one.tags) } : one,
        );
      },
      forget: open.forget,
      prune: open.prune,
      check: open.check,
      tree() {
        throw new Error('a repository in memory holds no files');
      },
      restore: () => Promise.reject(new Error('a repository in memory holds no data')),
    };
  }
}
