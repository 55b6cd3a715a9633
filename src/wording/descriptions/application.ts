/** Describes an application: its state, its addresses, its Git source and whether it survives the loss of a host. */

import type { ApplicationRow } from '../../api/applications/application-shapes.ts';
import { verdictLines } from '../../api/failover/verdict.ts';
import { followLines } from '../gitops/follow-text.ts';
import { type Fact, fact, present } from './description.ts';

/** The state in one lower-case word. */
export function applicationState({ state, health, isStopped }: ApplicationRow) {
  if (state !== 'up') return state;
  if (isStopped) return 'stopped';
  return health === 'bad' || health === 'warn' ? 'unhealthy' : state;
}

/** Ready and desired instances of an application or service, not counting those that have completed. */
export const readyText = ({
  ready,
  wanted,
  completed,
}: Pick<ApplicationRow, 'ready' | 'wanted' | 'completed'>): string =>
  wanted === completed ? '' : `${ready}/${wanted - completed}`;

export const addressFacts = ({ addresses }: ApplicationRow): Fact[] =>
  present([fact('Addresses', addresses.join(', '))]);

export const gitFacts = ({ follow }: ApplicationRow): Fact[] =>
  (follow ? followLines(follow) : []).map(({ text, needsLook }) => ({
    label: 'Git',
    text,
    tone: needsLook ? 'warn' : undefined,
  }));

/** Empty during an outage, when "unprotected" would seem to contradict the failover in progress. */
export function failoverFacts({ failover, outage }: ApplicationRow): Fact[] {
  if (failover === undefined || outage !== undefined) return [];

  const tone = failover.isRequested && failover.state === 'unprotected' ? 'warn' : undefined;
  return verdictLines(failover).map((text, at) => (at === 0 ? { label: 'Failover', text, tone } : { text }));
}
