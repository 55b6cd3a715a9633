/** The finished pieces of a long row. They are in a file, so a run that was interrupted continues after them. */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { rigName } from '../hosts/rig.ts';

const directory = '/var/tmp/skep-row-pieces';

export class Pieces<Piece> {
  readonly done: Piece[];
  readonly #file: string;

  constructor(name: string) {
    mkdirSync(directory, { recursive: true });
    this.#file = join(directory, `${rigName}-${name}.json`);
    this.done = existsSync(this.#file) ? (JSON.parse(readFileSync(this.#file, 'utf8')) as Piece[]) : [];
  }

  add(piece: Piece): void {
    this.done.push(piece);
    writeFileSync(this.#file, JSON.stringify(this.done));
  }

  sum(count: (piece: Piece) => number): number {
    return this.done.reduce((sum, piece) => sum + count(piece), 0);
  }

  /** The next run begins anew. */
  forget(): void {
    rmSync(this.#file, { force: true });
  }
}
