/** What root does to a copy's files in the simulation. A contract test does the same to real directories. */
import type { FakeSet } from './fake-volume-directories.ts';

type Files = FakeSet['files'];

export const tamperings = {
  empties: () => new Map(),
  replaces: () => new Map([['foreign', 'from another volume']]),
  'rolls back': (earlier) => new Map(earlier),
} satisfies Record<string, (earlier: Files) => Files>;

export type Tampering = keyof typeof tamperings;
export const allTamperings = Object.keys(tamperings) as Tampering[];
