/** The restic repositories for store and image backups. */
import { hash } from 'node:crypto';
import { z } from 'zod';
import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import type { FileRepositories, FileRepository } from '../../base/file-repository.ts';
import { inLines, type ProgramOptions } from '../../base/run-program.ts';
import { passLine, taggedIn, unfinishedTag } from '../volumes/core/restic-text.ts';
import { type Restic, type ResticOptions, removeLeftKeys, withRestic } from './restic-program.ts';

const keysSchema = z.array(z.object({ id: z.string(), current: z.boolean() }));

export function resticFileRepositories(options: ResticOptions): FileRepositories {
  removeLeftKeys(options);
  return {
    open: (repository, signal, use) =>
      withRestic(options, repository, signal, (restic) => use(fileRepository(restic, options))),
  };
}

function fileRepository(restic: Restic, options: ResticOptions): FileRepository {
  return {
    isLocal: () => restic.isLocal(),
    create: () => restic.create(),
    snapshots: async () => taggedIn(await restic.list(['snapshots', '--no-lock'])),
    read: (id, file, onOutput) =>
      restic.run(['dump', '--quiet', '--no-lock', '--no-cache', id, `/${file}`], { onOutput }),
    write: (files, tags) =>
      inMemory(options, files, (cwd) => backUp(restic, tags, ['--', ...Object.keys(files)], { cwd })),
    async writeStream(file, input, tags) {
      // If this agent dies, restic sees a normal end of input, so tag the snapshot as unfinished at first.
      const id = await backUp(restic, [unfinishedTag], ['--stdin', `--stdin-filename=${file}`], { input });
      await restic.run(['tag', `--set=${tags.join(',')}`, id]);
    },
    forget: async (ids) => (ids.length === 0 ? undefined : await restic.run(['forget', ...ids])),
    prune: (options) => restic.run(['prune', ...(options?.repack === false ? ['--max-repack-size=0'] : [])]),
    check: (percent) =>
      restic.run(['check', '--no-lock', ...(percent > 0 ? [`--read-data-subset=${percent}%`] : [])]),
    async seed() {
      const key = /"encrypt": *"([^"]{16,})"/.exec(
        await restic.output(['cat', '--no-lock', 'masterkey']),
      )?.[1];
      if (key === undefined) throw new SkepError('Unavailable', "restic did not report the repository's key");
      return hash('sha256', `skep seed ${key}`);
    },
    addPassword: (password) =>
      inMemory(options, { password: Buffer.from(password) }, (cwd) =>
        restic.run(['key', 'add', '--host=skep', '--user=skep', '--new-password-file=password'], { cwd }),
      ),
    async otherKeys() {
      const keys = keysSchema.parse(JSON.parse(await restic.list(['key', 'list', '--no-lock'])));
      // Servers compare these IDs. Debian 12's restic lists eight characters, and Debian 13's the full ID.
      return keys.flatMap(({ id, current }) => (current ? [] : id.slice(0, 8)));
    },
    removeKey: (id) => restic.run(['key', 'remove', id]),
  };
}

async function inMemory<T>(
  { keyDirectory, rng }: ResticOptions,
  files: Readonly<Record<string, Uint8Array>>,
  use: (folder: string) => Promise<T>,
): Promise<T> {
  const owner = randomName(rng);
  try {
    for (const [name, content] of Object.entries(files)) keyDirectory.write(owner, name, content);
    return await use(keyDirectory.pathOf(owner, ''));
  } finally {
    keyDirectory.remove(owner);
  }
}

/** Returns the id of the snapshot. */
async function backUp(
  restic: Restic,
  tags: readonly string[],
  args: readonly string[],
  source: Pick<ProgramOptions, 'cwd' | 'input'>,
): Promise<string> {
  let id: string | undefined;
  const onOutput = inLines((line) => {
    id = passLine(line)?.snapshot_id ?? id;
  });
  const flags = ['--json', '--host=skep', '--force', `--tag=${tags.join(',')}`];
  await restic.run(['backup', ...flags, ...args], { ...source, onOutput });
  if (id === undefined)
    throw new SkepError('Unavailable', 'restic did not report the ID of the new snapshot');
  return id.slice(0, 8);
}
