/**
 * Reads and writes protobuf messages from a description: `message({ id: [etcd.Member.ID, hex] })` reads and writes `{ id: '9f' }`.
 * A missing field gets the zero of its type. Unknown fields are skipped.
 */
import protobuf from 'protobufjs/minimal.js';

// The `*-wire.ts` files use these parts directly, because creating an object for each of hundreds of thousands of
// records would be slow.

export const { Reader, Writer } = protobuf;
export type Reader = protobuf.Reader;
export type Writer = protobuf.Writer;

/** Reads a 64-bit integer. Exact up to 2^53, which no revision reaches. */
export function readNumber(reader: Reader): number {
  const value = reader.uint64();
  if (typeof value === 'number') return value;
  // V8 stores small integers inline, but would box the result of the multiplication.
  if (value.high === 0 && value.low >= 0) return value.low;
  return (value.high >>> 0) * 2 ** 32 + (value.low >>> 0);
}

/** Reads an unsigned 64-bit integer exactly. */
function readBits(reader: Reader): bigint {
  const value = reader.uint64();
  if (typeof value === 'number') return BigInt(value);
  return (BigInt(value.high >>> 0) << 32n) | BigInt(value.low >>> 0);
}

/** The end of the nested message that begins here. */
export const endOfNested = (reader: Reader): number => reader.uint32() + reader.pos;

interface Type<T> {
  readonly zero: T;
  write(writer: Writer, tag: number, value: T): void;
  /** @param before the value so far, because the items of a list come one by one */
  read(reader: Reader, before: T): T;
}

export interface Message<T> {
  encode(value: T): Buffer;
  /** Decodes a message. Throws RangeError if the bytes are malformed. */
  decode(bytes: Buffer): T;
  write(writer: Writer, value: T): void;
  read(reader: Reader, end: number): T;
}

/** A 64-bit integer field, exact up to 2^53. */
export const number: Type<number> = {
  zero: 0,
  write: (writer, tag, value) => writer.uint32(tag).int64(value),
  read: readNumber,
};

export const flag: Type<boolean> = {
  zero: false,
  write: (writer, tag, value) => writer.uint32(tag).bool(value),
  read: (reader) => reader.bool(),
};

/** A signed 64-bit integer as a decimal string. */
export const decimal: Type<string> = {
  zero: '0',
  write: (writer, tag, value) => writer.uint32(tag).int64(value),
  read: (reader) => BigInt.asIntN(64, readBits(reader)).toString(),
};

/** An unsigned 64-bit integer as a hex string. */
export const hex: Type<string> = {
  zero: '0',
  write: (writer, tag, value) => writer.uint32(tag).uint64(BigInt(`0x${value}`).toString()),
  read: (reader) => readBits(reader).toString(16),
};

export const text: Type<string> = {
  zero: '',
  write: (writer, tag, value) => writer.uint32(tag).string(value),
  read: (reader) => reader.string(),
};

export const texts: Type<readonly string[]> = {
  zero: [],
  write: (writer, tag, values) => {
    for (const value of values) text.write(writer, tag, value);
  },
  read: (reader, before) => [...before, reader.string()],
};

/** A nested message. */
export const one = <T>(inner: Message<T>): Type<T> => ({
  zero: inner.decode(Buffer.alloc(0)),
  write(writer, tag, value) {
    inner.write(writer.uint32(tag).fork(), value);
    writer.ldelim();
  },
  read: (reader) => inner.read(reader, endOfNested(reader)),
});

export const many = <T>(inner: Message<T>): Type<readonly T[]> => {
  const single = one(inner);
  return {
    zero: [],
    write: (writer, tag, values) => {
      for (const value of values) single.write(writer, tag, value);
    },
    read: (reader, before) => [...before, inner.read(reader, endOfNested(reader))],
  };
};

export function message<T extends object>(
  fields: {
    readonly [Name in keyof T]: readonly [tag: number, type: Type<T[Name]>];
  },
): Message<T> {
  const names = Object.keys(fields) as (keyof T)[];
  const zero = Object.fromEntries(names.map((name) => [name, fields[name][1].zero])) as T;
  const byTag = new Map(names.map((name) => [fields[name][0], name]));
  const write = (writer: Writer, value: T): void => {
    for (const [tag, name] of byTag) fields[name][1].write(writer, tag, value[name]);
  };
  const read = (reader: Reader, end: number): T => {
    const value = { ...zero };
    while (reader.pos < end) {
      const tag = reader.uint32();
      const name = byTag.get(tag);
      if (name === undefined) reader.skipType(tag & 7);
      else value[name] = fields[name][1].read(reader, value[name]);
    }
    return value;
  };

  return {
    encode: (value) => {
      const writer = Writer.create();
      write(writer, value);
      return writer.finish() as Buffer;
    },
    decode: (bytes) => read(Reader.create(bytes), bytes.length),
    write,
    read,
  };
}
