/** A sidecar as a definition of its own, for code that deals with one container. It loads no schema. */
import type { Defined } from './definition.ts';
import type { Sidecar } from './sidecar.ts';

/** The fields of a definition that count for all containers of an instance. */
const shared = new Set(
  `ports expose fixedPorts placement priority networkMode networks innerNetworks hostname domainname extraHosts dns
  dnsSearch dnsOptions`.split(/\s+/),
);

export function definitionOfSidecar(defined: Defined, sidecar: Sidecar): Defined {
  const { name: _name, after: _after, ...own } = sidecar;
  const common = Object.entries(defined).filter(([field]) => shared.has(field));
  return { ...Object.fromEntries(common), ...own } as Defined;
}

export const startText = ({ after }: Pick<Sidecar, 'after'>): string =>
  after === undefined
    ? 'before the main container'
    : `when the containers before it ${after === 'started' ? 'have started' : 'are healthy'}`;
