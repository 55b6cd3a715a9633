/** The filter for Swarm's placement constraints. As there, values are compared without regard to case. */
import type { AuctionCell, Work } from '../../model/auction.ts';
import { type Constraint, parseConstraint } from '../../model/constraint.ts';
import type { Filter } from './filter.ts';

/** Swarm knows a processor by the name of the kernel, and people often write that of Go. */
const processors: Readonly<Record<string, string>> = { x86_64: 'x64', amd64: 'x64', aarch64: 'arm64' };

const labelOf = (attribute: string): string | undefined => /^\w+\.labels\.(.+)/.exec(attribute)?.[1];

/** Undefined: the cell has no such label. */
function valueOn(cell: AuctionCell, attribute: string): string | undefined {
  const label = labelOf(attribute);
  if (label !== undefined) return Object.hasOwn(cell.labels, label) ? cell.labels[label] : undefined;
  if (attribute === 'node.role') return cell.isServer === true ? 'manager' : 'worker';
  if (attribute === 'node.platform.os') return cell.os;
  return attribute === 'node.platform.arch' ? cell.arch : cell.cellId;
}

function meets(cell: AuctionCell, { attribute, isEqual, value }: Constraint): boolean {
  const small = value.toLowerCase();
  const wanted = attribute === 'node.platform.arch' ? (processors[small] ?? small) : small;
  return (valueOn(cell, attribute)?.toLowerCase() === wanted) === isEqual;
}

const unmetOn = (cell: AuctionCell, { rules }: Work): Constraint[] =>
  (rules.constraints ?? []).flatMap((text) => parseConstraint(text) ?? []).filter((one) => !meets(cell, one));

const textOf = ({ attribute, isEqual, value }: Constraint): string =>
  `${attribute} ${isEqual ? '==' : '!='} ${value}`;

function factOf(cell: AuctionCell, { attribute }: Constraint): string {
  if (attribute === 'node.role') return cell.isServer === true ? 'it is a server' : 'it is no server';
  const value = valueOn(cell, attribute);
  return value === undefined ? 'it has no such label' : `it has ${value}`;
}

function changeOf({ cellId }: AuctionCell, one: Constraint): string {
  const label = labelOf(one.attribute);
  if (label === undefined) return `add a cell with ${textOf(one)}`;
  const how = one.isEqual ? `${label}=${one.value}` : `--rm ${label}`;
  return `change the labels of a cell, such as: skep cell label ${cellId} ${how}`;
}

export const constraints: Filter = {
  name: 'constraints',
  applies: ({ rules }) => rules.constraints !== undefined,
  passes: ({ cell }, work) => unmetOn(cell, work).length === 0,
  cause: ({ rules }) => ({ code: 'constraints', wanted: rules.constraints }),
  lack: ({ cell }, work) => ({
    lacks: unmetOn(cell, work)
      .map((one) => `${textOf(one)} (${factOf(cell, one)})`)
      .join(', '),
    change: unmetOn(cell, work)
      .map((one) => changeOf(cell, one))
      .join('; and '),
  }),
};
