/** Archives for tests, with whatever names and links a test wants. */
import { buffer } from 'node:stream/consumers';
import { crc32, deflateRawSync, gzipSync } from 'node:zlib';
import { type Headers, pack } from 'tar-stream';

export type Entry = Headers & { readonly content?: string | Buffer };

export function tarOf(entries: readonly Entry[]): Promise<Buffer> {
  const tar = pack();
  for (const { content = '', ...header } of entries) tar.entry({ mtime: new Date(0), ...header }, content);
  tar.finalize();
  return buffer(tar);
}

export const tgzOf = async (entries: readonly Entry[]): Promise<Buffer> => gzipSync(await tarOf(entries));

const fields = (...values: (readonly [bytes: number, value: number])[]): Buffer =>
  Buffer.concat(
    values.map(([bytes, value]) => {
      const field = Buffer.alloc(bytes);
      field.writeUIntLE(value, 0, bytes);
      return field;
    }),
  );

/** Builds a zip file in Unix format. `size` overrides an entry's declared size. */
export async function zipOf(entries: readonly Entry[]): Promise<Buffer> {
  let [files, list] = [Buffer.alloc(0), Buffer.alloc(0)];
  for (const { name: path, type, linkname, content = linkname ?? '', mode = 0o644, size } of entries) {
    const [name, data] = [Buffer.from(type === 'directory' ? `${path}/` : path), Buffer.from(content)];
    const packed = deflateRawSync(data);
    const sizes = fields(
      [4, crc32(data)],
      [4, packed.length],
      [4, size ?? data.length],
      [2, name.length],
      [2, 0],
    );
    const head = Buffer.concat([fields([2, 20], [2, 0], [2, 8], [2, 0], [2, 0x21]), sizes]);
    const kind = type === 'symlink' ? 0o120_000 : type === 'directory' ? 0o40_000 : 0o100_000;
    const rest = fields([6, 0], [4, (kind + mode) * 2 ** 16], [4, files.length]);
    list = Buffer.concat([list, fields([4, 0x02014b50], [2, 0x31e]), head, rest, name]);
    files = Buffer.concat([files, fields([4, 0x04034b50]), head, name, packed]);
  }
  const count = [2, entries.length] as const;
  const end = fields([4, 0x06054b50], [4, 0], count, count, [4, list.length], [4, files.length], [2, 0]);
  return Buffer.concat([files, list, end]);
}
