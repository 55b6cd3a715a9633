/**
 * Makes random changes to a directory that a copy could miss. It uses few names, so they get reused for different file
 * types.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { intBetween, seededRng } from '../../../src/base/core/rng.ts';

/** Sizes and times stay the same, so only the content tells two files apart. */
const fixedTime = new Date('2020-01-01');

/** @param outside the target of the symlinks */
export function randomWriter(root: string, seed: number, outside = '/nowhere') {
  const rng = seededRng(seed);
  const pick = <T>(all: readonly T[]): T => all[intBetween(rng, 0, all.length - 1)] as T;
  const isDirectory = (path: string) => fs.lstatSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
  let writes = 0;

  /** Returns a random path that does not pass through a symlink. */
  function somePath(): string {
    let path = join(root, pick(['a', 'b', 'c', 'd']));
    while (isDirectory(path) && rng.next() < 0.75) path = join(path, pick(['a', 'b', 'c']));
    return path;
  }

  function write(path: string): void {
    if (fs.lstatSync(path, { throwIfNoEntry: false })?.isFile() === false) return;
    const text = String(++writes).padStart(8);
    fs.writeFileSync(path, rng.next() < 0.1 ? text.repeat(2 ** 17 + 1) : text);
    fs.utimesSync(path, fixedTime, fixedTime);
  }

  const remove = (path: string) => fs.rmSync(path, { recursive: true, force: true });
  const makeDirectory = (path: string) => fs.mkdirSync(path);
  const rename = (path: string) => fs.renameSync(path, somePath());
  const usual = [write, write, write, makeDirectory, makeDirectory, rename, rename, remove];
  const changes = [
    ...usual,
    (path: string) => fs.linkSync(path, somePath()),
    (path: string) => fs.symlinkSync(outside, path),
    (path: string) => fs.lchownSync(rng.next() < 0.2 ? root : path, intBetween(rng, 0, 3), 0),
  ];

  function change(times: number): void {
    for (let done = 0; done < times; done++) {
      try {
        pick(changes)(somePath());
      } catch {
        // Some changes are invalid, such as moving a directory into itself.
      }
    }
  }

  return {
    change,
    /** Keeps changing the directory until the returned function is called. */
    start(): () => Promise<void> {
      const running = { isOn: true };
      change(30);
      const ended = (async () => {
        for (; running.isOn; await sleep(15)) change(1);
      })();
      return () => {
        running.isOn = false;
        return ended;
      };
    },
  };
}
