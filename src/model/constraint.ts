/** Swarm's placement constraints, such as `node.role == manager`. Apart from the schemas, which the CLI does not load. */

export interface Constraint {
  /** `node.role`, `node.labels.disk`. */
  readonly attribute: string;
  readonly isEqual: boolean;
  readonly value: string;
}

export const constraintRule =
  'node.role (manager or worker), node.hostname, node.id, node.platform.os, node.platform.arch or node.labels.NAME, then == or !=, then a value';

const form =
  /^\s*(node\.(?:role|hostname|id|platform\.(?:os|arch))|(?:node|engine)\.labels\.[\w./-]+)\s*([=!])=\s*([^\s=\p{Cc}][^\p{Cc}]*)$/iu;

/** Undefined: it is no constraint. */
export function parseConstraint(text: string): Constraint | undefined {
  const [, name, sign, rest = ''] = form.exec(text) ?? [];
  if (name === undefined) return undefined;
  // Only the names of labels have capitals.
  const attribute = name.replace(/^\w+\.labels\.|^.*/i, (start) => start.toLowerCase());
  const value = rest.trim();
  if (attribute === 'node.role' && !/^(manager|worker)$/i.test(value)) return undefined;
  return { attribute, isEqual: sign === '=', value };
}
