/**
 * Swarm's placement constraints, such as `node.role == manager`. Kept separate from the schemas, which the CLI does not
 * load.
 */

export interface Constraint {
  /** The attribute to compare, such as `node.role` or `node.labels.disk`. */
  readonly attribute: string;
  readonly isEqual: boolean;
  readonly value: string;
}

export const constraintRule =
  'node.role (manager or worker), node.hostname, node.id, node.platform.os, node.platform.arch or node.labels.NAME, then == or !=, then a value';

const form =
  /^\s*(node\.(?:role|hostname|id|platform\.(?:os|arch))|(?:node|engine)\.labels\.[\w./-]+)\s*([=!])=\s*([^\s=\p{Cc}][^\p{Cc}]*)$/iu;

/** Returns undefined for an invalid constraint. */
export function parseConstraint(text: string): Constraint | undefined {
  const [, name, sign, rest = ''] = form.exec(text) ?? [];
  if (name === undefined) return undefined;
  // Lowercase everything except the label name.
  const attribute = name.replace(/^\w+\.labels\.|^.*/i, (start) => start.toLowerCase());
  const value = rest.trim();
  if (attribute === 'node.role' && !/^(manager|worker)$/i.test(value)) return undefined;
  return { attribute, isEqual: sign === '=', value };
}

export interface ConstrainedCell {
  readonly cellId: string;
  readonly os: string;
  readonly arch: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly isServer?: boolean | undefined;
}

/** Swarm uses the kernel's architecture names, but users often write Go's. */
const processors: Readonly<Record<string, string>> = { x86_64: 'x64', amd64: 'x64', aarch64: 'arm64' };

export const labelOf = (attribute: string): string | undefined => /^\w+\.labels\.(.+)/.exec(attribute)?.[1];

/** Returns undefined if the cell does not have the label. */
export function valueOn(cell: ConstrainedCell, attribute: string): string | undefined {
  const label = labelOf(attribute);
  if (label !== undefined) return Object.hasOwn(cell.labels, label) ? cell.labels[label] : undefined;
  if (attribute === 'node.role') return cell.isServer === true ? 'manager' : 'worker';
  if (attribute === 'node.platform.os') return cell.os;
  return attribute === 'node.platform.arch' ? cell.arch : cell.cellId;
}

/** Values are case-insensitive, as in Swarm. */
export function meets(cell: ConstrainedCell, { attribute, isEqual, value }: Constraint): boolean {
  const small = value.toLowerCase();
  const wanted = attribute === 'node.platform.arch' ? (processors[small] ?? small) : small;
  return (valueOn(cell, attribute)?.toLowerCase() === wanted) === isEqual;
}

/** Returns the host that the constraint refers to, if any. */
export const hostIn = ({ attribute, value }: Constraint): string | undefined =>
  attribute === 'node.hostname' || attribute === 'node.id' ? value : undefined;

/** @param heirs maps each old host name to its replacement */
export function withHeirs(text: string, heirs: Readonly<Record<string, string>>): string {
  const constraint = parseConstraint(text);
  const host = constraint && hostIn(constraint)?.toLowerCase();
  const [, heir] = Object.entries(heirs).find(([old]) => old.toLowerCase() === host) ?? [];
  if (constraint === undefined || heir === undefined || heir.toLowerCase() === host) return text;
  return `${constraint.attribute} ${constraint.isEqual ? '==' : '!='} ${heir}`;
}
