/** Address and port ranges for nftables rules. They are rendered from numbers, never from untrusted text. */
import { networkRange } from '../../model/ip.ts';
import { ipv4Range, ipv4Size, ipv4Text } from '../../model/ipv4-range.ts';

export interface NumberRange {
  readonly from: number;
  /** Inclusive. */
  readonly to: number;
}

/** Parses a CIDR range such as `10.0.0.0/8`, or a single address. Undefined if it is neither. */
export function addressRange(text: string): NumberRange | undefined {
  if (networkRange(text) === undefined) return undefined;
  const range = ipv4Range(text);
  return { from: range.first, to: range.first + ipv4Size(range) - 1 };
}

/** Formats a range for nft: `10.0.0.1` or `10.0.0.0-10.0.0.5`. */
export const addressText = ({ from, to }: NumberRange): string =>
  from === to ? ipv4Text(from) : `${ipv4Text(from)}-${ipv4Text(to)}`;

/** Merges overlapping and adjacent ranges. The kernel rejects sets with overlaps. */
export function mergeRanges(ranges: readonly NumberRange[]): NumberRange[] {
  const merged: { from: number; to: number }[] = [];
  for (const { from, to } of ranges.toSorted((a, b) => a.from - b.from)) {
    const last = merged.at(-1);
    if (last !== undefined && from <= last.to + 1) last.to = Math.max(last.to, to);
    else merged.push({ from, to });
  }
  return merged;
}
