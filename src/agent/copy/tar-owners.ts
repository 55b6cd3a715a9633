/**
 * With `userns-remap`, Docker archives a container's files with their host IDs. This rewrites only those IDs, in place.
 * Repacking with a library would lose names that are not UTF-8.
 */
import { type Owner, remappedIds } from '../core/isolation.ts';

const blockBytes = 512;
/** Field offsets in a tar header. */
const fields = { uid: 108, gid: 116, size: 124, sum: 148, type: 156 };
/** The size limit for a PAX header, far more than one file's names and attributes need. */
const paxMaxBytes = 2 ** 20;

const inContainer = (id: number, root: number): number =>
  id >= root && id < root + remappedIds ? id - root : id;
const padded = (bytes: number): number => Math.ceil(bytes / blockBytes) * blockBytes;
const octalAt = (header: Buffer, at: number, length: number): number =>
  Number.parseInt(header.toString('latin1', at, at + length), 8) || 0;

function shiftHeader(header: Buffer, root: Owner): void {
  const write = (at: number, value: number, digits: number) =>
    header.write(`${value.toString(8).padStart(digits, '0')}\0`, at);
  for (const name of ['uid', 'gid'] as const) {
    const id = octalAt(header, fields[name], 8);
    if (inContainer(id, root[name]) === id) continue;
    write(fields[name], id - root[name], 7);
    header.fill(' ', fields.sum, fields.sum + 8);
    write(
      fields.sum,
      header.reduce((sum, byte) => sum + byte, 0),
      6,
    );
  }
}

/**
 * Rewrites the PAX records, which hold values too large for the next header. Returns that entry's size if they include
 * it.
 */
function shiftRecords(records: Buffer, root: Owner): number | undefined {
  let size: number | undefined;
  for (let at = 0, length = 1; length > 0; at += length) {
    const start = records.toString('latin1', at, at + 64);
    length = Number.parseInt(start, 10);
    const [, before = '', name, digits = ''] = /^(\d+ (uid|gid|size)=)(\d+)\n/.exec(start) ?? [];
    if (name === 'size') size = Number(digits);
    if (name === 'uid' || name === 'gid')
      records.write(
        `${inContainer(Number(digits), root[name])}`.padStart(digits.length, '0'),
        at + before.length,
      );
  }
  return size;
}

/** @param tar a PAX archive, as Docker writes it */
export async function* withContainerOwners(
  tar: AsyncIterable<Uint8Array>,
  root: Owner,
): AsyncGenerator<Uint8Array> {
  let rest = Buffer.alloc(0);
  /** The offset of the next header in `rest`, which may be past its end. */
  let at = 0;
  let nextSize: number | undefined;
  for await (const chunk of tar) {
    rest = Buffer.concat([rest, chunk]);
    while (at + blockBytes <= rest.length) {
      const header = rest.subarray(at, at + blockBytes);
      const size = nextSize ?? octalAt(header, fields.size, 12);
      const isPax = header[fields.type] === 0x78 && size <= paxMaxBytes;
      if (isPax && at + blockBytes + size > rest.length) break;
      shiftHeader(header, root);
      at += blockBytes;
      nextSize = isPax ? shiftRecords(rest.subarray(at, at + size), root) : undefined;
      at += padded(size);
    }
    const done = Math.min(at, rest.length);
    const ready = rest.subarray(0, done);
    // Copy the remainder, because the reader may free the chunks it receives.
    [rest, at] = [Buffer.from(rest.subarray(done)), at - done];
    if (done > 0) yield ready;
  }
  if (rest.length > 0) yield rest;
}
