/** Encodes and decodes etcd messages with protobufjs, as the reference for the adapter's own codec. */
import protobuf from 'protobufjs';
import schema from './etcd-schema.json' with { type: 'json' };

const root = protobuf.Root.fromJSON(schema);

/** Decodes a message, with 64-bit integers as strings. */
export function readAs(type: string, bytes: Buffer): unknown {
  const found = root.lookupType(type);
  return found.toObject(found.decode(bytes), { longs: String, enums: String, arrays: true, defaults: true });
}

export function writeAs(type: string, value: object): Buffer {
  const found = root.lookupType(type);
  return Buffer.from(found.encode(found.fromObject(value)).finish());
}
