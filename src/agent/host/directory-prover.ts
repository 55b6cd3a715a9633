/** Makes the proofs of one directory from its disk. core/copy-proof.ts says what they hold. */
import { readdir, readFile, readlink } from 'node:fs/promises';
import type { Clock } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { writeDurably } from '../../base/durable.ts';
import { inLines, runProgram } from '../../base/run-program.ts';
import type { Copier } from '../volumes/copier.ts';
import { Proof, type ProofOptions, proofFormat, wasThere } from '../volumes/core/copy-proof.ts';
import { mappedInodes, tickMs } from '../volumes/core/copy-survey.ts';
import { NumberTable } from '../volumes/core/number-table.ts';
import { fileDigest, forEachFile, pathIn } from './file-digest.ts';

type Take = (entries: string[]) => Promise<void> | void;

/** Whether find has complained only of entries that went away while it walked. */
export const onlyVanished = (complaint: string): boolean =>
  /^(.*: (No such file or directory|Not a directory)\n)+$/.test(complaint);

export const directoryProver =
  (clock: Clock): Copier['prover'] =>
  async (path, setFolder, isAnew) => {
    const file = `${setFolder}/digests`;
    let memory = new NumberTable(isAnew ? undefined : await readFile(file).catch(() => undefined));

    const walk = async (take: Take, isLive: boolean, signal: AbortSignal): Promise<void> => {
      const entries: string[] = [];
      const split = inLines((entry) => entries.push(entry), '\0');
      const onOutput = (chunk: Buffer) => {
        split(chunk);
        return take(entries.splice(0));
      };
      const args = [`${path}/`, '-printf', proofFormat];
      const { status, stderr } = await runProgram('find', args, { clock, signal, onOutput });
      // The beginning of a long complaint is cut off.
      if (status !== 0 && !(isLive && onlyVanished(stderr.replace(/^(?!find: ).*\n/, ''))))
        throw new SkepError('Unavailable', stderr.trim().split('\n').at(-1) || `cannot read ${path}`);
    };

    const prove = async (
      options: ProofOptions,
      signal: AbortSignal,
      snapshot?: { readonly path: string; readonly entries: string[] },
    ): Promise<string> => {
      const proof = new Proof(memory, options);
      const take: Take = (entries) =>
        forEachFile(
          entries.flatMap((entry) => proof.add(entry) ?? []),
          async ({ path: name, size, inode, add }) => {
            const wanted = snapshot === undefined ? { size, inode } : { size };
            const digest = await fileDigest(pathIn(snapshot?.path ?? path, name), wanted, signal);
            if (digest !== undefined) add(digest);
            else if (!options.isLive) throw changed(name);
          },
        );
      await (snapshot === undefined ? walk(take, options.isLive, signal) : take(snapshot.entries));
      memory = proof.memory;
      return proof.text;
    };

    return {
      wasThere: (since, name, inode) => wasThere(memory, since, name, inode),
      async readAhead(since, signal) {
        // What has just arrived settles in a moment.
        await clock.sleep(2 * tickMs, signal);
        await prove({ settledAt: since ?? clock.now() - tickMs, isLive: true }, signal);
      },
      async prove(since, pids, signal) {
        const settledAt = since ?? clock.now() - tickMs;
        return await prove({ settledAt, isLive: false, mapped: await mappedBy(pids) }, signal);
      },
      async proveLater(settledAt, snapshot, inPause) {
        const entries: string[] = [];
        await walk((some) => void entries.push(...some), false, inPause);
        return (signal) => prove({ settledAt, isLive: false }, signal, { path: snapshot, entries });
      },
      // Without it the next copy only reads more.
      remember: () => writeDurably(file, memory.bytes).catch(() => undefined),
    };
  };

const changed = (path: string): SkepError =>
  new SkepError(
    'ResourceConflict',
    `${Buffer.from(path, 'latin1').toString()} changed during the copy; does a program of the host write to it?`,
  );

/** The processes of a container are those that share its mounts. */
export async function mappedBy(pids: readonly number[]): Promise<Set<string>> {
  const mapped = new Set<string>();
  const mountsOf = (pid: number | string) => readlink(`/proc/${pid}/ns/mnt`).catch(() => '');
  const wanted = new Set((await Promise.all(pids.map(mountsOf))).filter((mounts) => mounts !== ''));
  if (wanted.size === 0) return mapped;
  const all = (await readdir('/proc')).filter((name) => /^\d+$/.test(name));
  const mounts = await Promise.all(all.map(mountsOf));
  for (const pid of all.filter((_, place) => wanted.has(mounts[place] ?? ''))) {
    for (const inode of mappedInodes(await readFile(`/proc/${pid}/maps`, 'latin1').catch(() => '')))
      mapped.add(inode);
  }
  return mapped;
}
