/** Helpers for finding a value in files and responses. */

/** Inside a longer text, base64 has three forms. Their first and last characters depend on the neighbours. */
export function formsOf(value: Buffer): string[] {
  const shifted = [0, 1, 2].map((shift) => Buffer.concat([Buffer.alloc(shift), value]));
  const base64 = shifted.flatMap((bytes) => [bytes.toString('base64'), bytes.toString('base64url')]);
  const hex = value.toString('hex');
  return [
    value.toString('latin1'),
    hex,
    hex.toUpperCase(),
    value.join(),
    ...base64.map((text) => text.slice(4, -4)),
  ];
}

/** Trims the zeros with which etcd pads its logs to 64 MB. */
export function withoutRoom(bytes: Buffer): Buffer {
  const zeros = Buffer.alloc(65_536);
  let end = bytes.length;
  while (end >= zeros.length && zeros.equals(bytes.subarray(end - zeros.length, end))) end -= zeros.length;
  return bytes.subarray(0, end);
}
