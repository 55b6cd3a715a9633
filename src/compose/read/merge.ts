/** Merges a file or an extending service over its base. Both must be in long form. */
import { distinct } from './shape.ts';
import { isNull, type Mapping, mapEntries, type Node, textAt } from './tree.ts';

/** Keeps tags in the result, because it may be merged over an even earlier file. */
export function merge(base: Mapping, over: Mapping): Mapping {
  const entries = new Map(base.entries);
  for (const [key, value] of over.entries) {
    const earlier = entries.get(key);
    entries.set(key, earlier ? mergeValue(earlier, value, key) : value);
  }
  return { ...base, entries };
}

function mergeValue(base: Node, over: Node, key: string): Node {
  if (over.tag || over.isAtomic) return over;
  if (isNull(over)) return base;
  if (base.kind === 'list' && over.kind === 'list')
    return distinct({ ...base, items: [...base.items, ...over.items] });
  if (base.kind !== 'mapping' || over.kind !== 'mapping') return over;
  // Options do not carry over to a different logging driver.
  const [before, after] = [textAt(base, 'driver'), textAt(over, 'driver')];
  return key === 'logging' && before && after && before !== after ? over : merge(base, over);
}

/** Removes values marked `!reset`, and strips the remaining tags. */
export const settled = (node: Mapping): Mapping =>
  mapEntries({ ...node, tag: undefined }, (value) =>
    value.tag === 'reset' ? undefined : settledValue(value),
  );

function settledValue(node: Node): Node {
  if (node.kind === 'mapping') return settled(node);
  if (node.kind === 'list') return { ...node, tag: undefined, items: node.items.map(settledValue) };
  return node.tag ? { ...node, tag: undefined } : node;
}
