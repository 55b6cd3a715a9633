/**
 * Manages the files of image `VOLUME`s on this host. They are tracked in `image-volumes.json` in the data directory.
 */
import { constants, existsSync, readFileSync } from 'node:fs';
import { mkdir, open, readdir, realpath, rm, rmdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { z } from 'zod';
import type { Cancellable, Clock } from '../../base/clock.ts';
import { errnoOf, ignoreBadPath } from '../../base/core/errno.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { readJson } from '../../base/core/read-json.ts';
import { renameDurably, syncFileSystem, writeDurably } from '../../base/durable.ts';
import type { Log } from '../../base/log.ts';
import { inLines } from '../../base/run-program.ts';
import { isWithin } from '../../model/host-mounts.ts';
import { notedVolumeSchema } from '../volumes/core/image-volumes.ts';
import type { ImageFiles } from '../volumes/image-files.ts';
import { runTreeProgram } from './tree-program.ts';

export const imageVolumesFileSchema = z.object({ v: z.literal(1), volumes: z.array(notedVolumeSchema) });
const marksSchema = z.record(z.string(), z.object({ owner: z.string(), from: z.string().optional() }));
const marksName = '.skep-joined';
const marksMaxBytes = 65_536;

export function imageFiles(dataDir: string, clock: Clock, log: Log): ImageFiles {
  const notes = join(dataDir, 'image-volumes.json');
  return {
    readNotes() {
      try {
        return existsSync(notes)
          ? imageVolumesFileSchema.parse(JSON.parse(readFileSync(notes, 'utf8'))).volumes
          : [];
      } catch (error) {
        // The cell deletes only volumes that it tracks, so this loses no data.
        log.warn('image_data.notes_unread', { file: notes, reason: messageOf(error) });
        return [];
      }
    },
    writeNotes: (volumes) => writeDurably(notes, `${JSON.stringify({ v: 1, volumes })}\n`),
    markOf: async (root, below) => new Map(Object.entries(await readMarks(root))).get(below),
    async lackedBy(other, root, joined) {
      const marks = await readMarks(other).catch(() => ({}));
      // Damaged old data must not stop a restore.
      const before = root === undefined ? {} : await readMarks(root).catch(() => ({}));
      const lacked: string[] = [];
      for (const below of new Set([...Object.keys(before), ...joined])) {
        if (Object.hasOwn(marks, below) || !isWithin(join(other, below), other)) continue;
        if ((await readdir(join(other, below)).catch(() => [])).length === 0) lacked.push(below);
      }
      return lacked;
    },
    async mark(root, below, mark) {
      const text = `${JSON.stringify({ ...(await readMarks(root)), [below]: mark })}\n`;
      // A container may have put a symlink at either name. Neither an exclusive create nor a rename follows it.
      const draft = join(root, `${marksName}.new`);
      await rm(draft, { force: true });
      await writeDurably(draft, text, { isNew: true, mode: 0o644 });
      await renameDurably(draft, join(root, marksName));
    },
    copyIn: (source, root, below, signal) => copyIn(source, root, below, { clock, signal }),
  };
}

/** Containers can write to this file, so it is untrusted. */
async function readMarks(root: string): Promise<z.infer<typeof marksSchema>> {
  const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
  const file = await open(join(root, marksName), flags).catch(ignoreBadPath);
  if (!file) return {};
  try {
    const facts = await file.stat();
    const text = facts.isFile() && facts.size <= marksMaxBytes ? await file.readFile('utf8') : '';
    return readJson(marksSchema, text) ?? {};
  } finally {
    await file.close();
  }
}

/** Renames the copy into place only when it is complete, so no program starts on partial data. */
async function copyIn(
  source: string,
  root: string,
  below: string,
  call: Cancellable,
): Promise<string | undefined> {
  const target = join(await createParent(root, below), basename(below));
  if ((await readdir(source)).length === 0 && existsSync(target)) return undefined;
  const draft = join(root, '.skep-joining');
  const removeDraft = () => run(['rm', '-rf', '--one-file-system', '--', draft], call);
  await removeDraft();
  try {
    await run(['cp', '-a', '--reflink=auto', '-T', `${source}/`, draft], call);
    const [sent, arrived] = [await contentOf(source, call), await contentOf(draft, call)];
    if (sent !== arrived) throw new SkepError('Unavailable', `the copy has ${arrived} instead of ${sent}`);
    await syncFileSystem(draft, call.signal);
  } catch (error) {
    await removeDraft().catch(() => undefined);
    throw error;
  }
  // Set aside the files that the VOLUME hid from the container. Mixing the two could corrupt a database.
  const aside = await rmdir(target).then(
    () => undefined,
    (error: unknown) => (errnoOf(error) === 'ENOENT' ? undefined : `${target}.hidden-${call.clock.now()}`),
  );
  if (aside !== undefined) await renameDurably(target, aside);
  await renameDurably(draft, target);
  return aside;
}

/** Creates the parent directories, rejecting symlinks that lead out of the volume. */
async function createParent(root: string, below: string): Promise<string> {
  let parent = root;
  for (const part of dirname(below).split('/')) {
    const next = join(parent, part);
    if (!existsSync(next)) await mkdir(next, { mode: 0o755 });
    parent = await realpath(next);
    if (!isWithin(parent, root)) throw new SkepError('InvalidRequest', `${below} points outside the volume`);
  }
  return parent;
}

async function contentOf(folder: string, call: Cancellable): Promise<string> {
  let [entries, bytes] = [0, 0];
  const count = inLines((line) => {
    entries += 1;
    if (line.startsWith('f')) bytes += Number(line.slice(1));
  });
  await run(['find', `${folder}/`, '-printf', '%y%s\\n'], { ...call, onOutput: count });
  return `${entries} entries with ${bytes} bytes`;
}

async function run([program = '', ...args]: string[], options: Parameters<typeof runTreeProgram>[2]) {
  const { status, stderr } = await runTreeProgram(program, args, options);
  if (status === 0) return;
  throw new SkepError(
    'Unavailable',
    (stderr.split('\n')[0] || `${program} exited with ${status}`).slice(0, 500),
  );
}
