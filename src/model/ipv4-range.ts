/** Arithmetic on IPv4 ranges, such as 198.19.0.0/16. Inputs must already be validated by ip.ts. */

export interface Ipv4Range {
  /** The first address as a number. */
  readonly first: number;
  /** Prefix length. */
  readonly bits: number;
}

/** Converts a valid IPv4 address to a number, such as `10.0.0.1` to 167772161. */
export const ipv4Number = (address: string): number =>
  address.split('.').reduce((sum, part) => sum * 256 + Number(part), 0);

export const ipv4Text = (address: number): string =>
  [24, 16, 8, 0].map((shift) => Math.floor(address / 2 ** shift) % 256).join('.');

/** Parses a range such as `10.0.0.0/8`, or a single address. The text must match `networkRangeSchema`. */
export function ipv4Range(text: string): Ipv4Range {
  const [address = '', bits = '32'] = text.split('/');
  const size = 2 ** (32 - Number(bits));
  return { first: Math.floor(ipv4Number(address) / size) * size, bits: Number(bits) };
}

export const ipv4RangeText = ({ first, bits }: Ipv4Range): string => `${ipv4Text(first)}/${bits}`;

/** The number of addresses in the range. */
export const ipv4Size = ({ bits }: Ipv4Range): number => 2 ** (32 - bits);

export const ipv4Overlaps = (a: Ipv4Range, b: Ipv4Range): boolean =>
  a.first < b.first + ipv4Size(b) && b.first < a.first + ipv4Size(a);

/** Splits a range into its lower and upper halves. */
export function ipv4Halves({ first, bits }: Ipv4Range): readonly [Ipv4Range, Ipv4Range] {
  const half = { first, bits: bits + 1 };
  return [half, { first: first + ipv4Size(half), bits: bits + 1 }];
}
