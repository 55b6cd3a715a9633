/** Ranges of addresses and ports for the rules of the kernel. They are made from numbers only, never from foreign text. */
import { networkRange } from '../../model/ip.ts';
import { ipv4Range, ipv4Size, ipv4Text } from '../../model/ipv4-range.ts';

export interface NumberRange {
  readonly from: number;
  /** The last one. */
  readonly to: number;
}

/** `10.0.0.0/8`, or one address. Undefined when it is neither. */
export function addressRange(text: string): NumberRange | undefined {
  if (networkRange(text) === undefined) return undefined;
  const range = ipv4Range(text);
  return { from: range.first, to: range.first + ipv4Size(range) - 1 };
}

/** As nft reads it: `10.0.0.1`, `10.0.0.0-10.0.0.5`. */
export const addressText = ({ from, to }: NumberRange): string =>
  from === to ? ipv4Text(from) : `${ipv4Text(from)}-${ipv4Text(to)}`;

/** The same numbers in as few ranges as possible. The kernel refuses sets whose ranges overlap. */
export function mergeRanges(ranges: readonly NumberRange[]): NumberRange[] {
  const merged: { from: number; to: number }[] = [];
  for (const { from, to } of ranges.toSorted((a, b) => a.from - b.from)) {
    const last = merged.at(-1);
    if (last !== undefined && from <= last.to + 1) last.to = Math.max(last.to, to);
    else merged.push({ from, to });
  }
  return merged;
}
