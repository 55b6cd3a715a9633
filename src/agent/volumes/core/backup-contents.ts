/**
 * Summarizes the entries of a backup or a restored directory so the two can be compared. restic verifies the file
 * contents.
 */
import { z } from 'zod';
import { SkepError } from '../../../base/core/errors.ts';
import { withText } from '../../core/text-hash.ts';

/** The `find -printf` format: type, size and relative path. */
export const restoredFormat = '%y %s %P\\0';

const nodeSchema = z.object({ type: z.string(), path: z.string(), size: z.number().default(0) });
const kinds: Record<string, string> = {
  dir: 'd',
  file: 'f',
  symlink: 'l',
  fifo: 'p',
  dev: 'b',
  chardev: 'c',
};

export class Contents {
  /** The backup's top-level entries. */
  readonly #tops: z.infer<typeof nodeSchema>[] = [];
  #entries = 0;
  #bytes = 0;
  #sum = 0;

  /** Adds a line of `restic ls --json` output. */
  addListed(line: string): void {
    const node = line.startsWith('{') ? nodeSchema.safeParse(JSON.parse(line)).data : undefined;
    // restic does not restore sockets.
    if (node === undefined || node.type === 'socket') return;
    const inside = node.path.indexOf('/', 1);
    if (inside < 0 && this.#tops.length < 2) this.#tops.push(node);
    if (inside >= 0) this.#add(kinds[node.type] ?? node.type, node.size, node.path.slice(inside + 1));
  }

  /** Adds an entry in `restoredFormat`. */
  addRestored(entry: string): void {
    const [, kind = '', size, path = ''] = /^(.) (\d+) (.*)$/s.exec(entry) ?? [];
    if (path !== '') this.#add(kind, Number(size), path);
  }

  /** The top-level directory is named after the backup's source, such as `data`, or `_data` for a Docker volume. */
  requireOneDirectory(id: string): void {
    const [top, other] = this.#tops;
    if (top?.type === 'dir' && other === undefined) return;
    const what = top === undefined ? 'nothing' : other === undefined ? `a ${top.type}` : 'multiple entries';
    throw new SkepError('InvalidRequest', `backup ${id} contains ${what} instead of a volume directory`, {
      hint: 'restore another backup',
    });
  }

  requireSame(id: string, restored: Contents): void {
    if (restored.#sum === this.#sum) return;
    const [backedUp, wrote] = [this, restored].map(
      (contents) => `${contents.#entries} entries, ${contents.#bytes} bytes`,
    );
    const message = `the restored data (${wrote}) does not match backup ${id} (${backedUp})`;
    throw new SkepError('ResourceConflict', message, { hint: 'try again, or restore another backup' });
  }

  #add(kind: string, size: number, path: string): void {
    const bytes = kind === 'f' ? size : 0;
    this.#entries += 1;
    this.#bytes += bytes;
    // restic's listing garbles names that are not valid UTF-8.
    this.#sum = withText(this.#sum, `${kind} ${bytes} ${path.replace(/[^ -~]/g, '')}`);
  }
}
