/** The filter for Swarm's placement constraints. */
import type { AuctionCell, Work } from '../../../model/auction.ts';
import { type Constraint, labelOf, meets, parseConstraint, valueOn } from '../../../model/constraint.ts';
import type { Filter } from './filter.ts';

const unmetOn = (cell: AuctionCell, { rules }: Work): Constraint[] =>
  (rules.constraints ?? [])
    .flatMap((text) => parseConstraint(text) ?? [])
    .filter((constraint) => !meets(cell, constraint));

const textOf = ({ attribute, isEqual, value }: Constraint): string =>
  `${attribute} ${isEqual ? '==' : '!='} ${value}`;

function factOf(cell: AuctionCell, { attribute }: Constraint): string {
  if (attribute === 'node.role')
    return cell.isServer === true ? 'it is a server' : 'the host is not a server';
  const value = valueOn(cell, attribute);
  return value === undefined ? 'the host does not have this label' : `it has ${value}`;
}

function changeOf({ cellId }: AuctionCell, constraint: Constraint, { rules }: Work): string {
  // Host names are unique, so do not suggest adding another such host.
  if (constraint.isEqual && ['node.id', 'node.hostname'].includes(constraint.attribute)) {
    const copy = rules.sticky
      ? `stop the service, copy its data from ${constraint.value} to ${cellId}, and `
      : '';
    return `${copy}use ${cellId} in the constraint ${textOf(constraint)}`;
  }
  const label = labelOf(constraint.attribute);
  if (label === undefined) return `add a host with ${textOf(constraint)}`;
  const how = constraint.isEqual ? `${label}=${constraint.value}` : `--rm ${label}`;
  return `change a host's labels, for example: skep host label ${cellId} ${how}`;
}

export const constraints: Filter = {
  name: 'constraints',
  applies: ({ rules }) => rules.constraints !== undefined,
  passes: ({ cell }, work) => unmetOn(cell, work).length === 0,
  cause: ({ rules }) => ({ code: 'constraints', wanted: rules.constraints }),
  lack: ({ cell }, work) => ({
    lacks: unmetOn(cell, work)
      .map((constraint) => `${textOf(constraint)} (${factOf(cell, constraint)})`)
      .join(', '),
    change: unmetOn(cell, work)
      .map((constraint) => changeOf(cell, constraint, work))
      .join('; and '),
  }),
};
