/** Problems with floating IPs, forward auth services and route certificates. */

import type { AddressView } from '../../api/routes/address-routes.ts';
import { certificateText } from '../../api/routes/certificate-view.ts';
import { type FoundProblem, problem, withFewLines } from '../../api/status/problem.ts';
import { lookAt } from '../../base/core/advice.ts';
import type { Millis } from '../../model/ids.ts';
import { warnsAt } from '../../model/route-certificate.ts';
import { certificateUses } from '../../store/core/route-certificates.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { addressViews } from './addresses.ts';
import { certificateViews } from './https/views.ts';
import { loginProblem } from './view.ts';

export function addressProblems(state: ClusterState): FoundProblem[] {
  return addressViews(state)
    .filter(({ problems }) => problems.length > 0)
    .map((view) => {
      const draft = { subject: view.address, text: view.problems.join('; '), ...lookAt('address', 'ls') };
      return problem('address.unhealthy', { ...draft, ...addressState(view) }, view.problems);
    });
}

function addressState({ address, holders, away }: AddressView) {
  if (holders.length > 1)
    return { severity: 'error', short: `${address} is active on ${holders.length} hosts` } as const;
  if (holders.length + away.length === 0)
    return { severity: 'error', short: `${address} is unassigned` } as const;
  return { severity: 'warning', short: `${address} needs attention` } as const;
}

export function loginProblems(state: ClusterState): FoundProblem[] {
  const all = [...state.edge.routes].flatMap(([name, { value }]) => {
    const why = loginProblem(state, value);
    if (why === undefined) return [];
    const said = { short: `forward auth is down for ${name}`, text: `route ${name}: ${why}` };
    return problem('route.login', { subject: name, ...said, ...lookAt('why', name) });
  });
  if (all.length <= 3) return all;
  return withFewLines(all, 2, (count) => `forward auth is down for ${count} more routes: skep routes`);
}

export function certificateProblems(state: ClusterState, now: Millis): FoundProblem[] {
  const unhealthy = certificateViews(state, now).filter((view) =>
    ['expired', 'failed', 'expiring'].includes(view.state),
  );
  if (unhealthy.length === 0) return [];
  const held = new Map(
    [...certificateUses(state).values()].map(({ certificate: one }) => [one.name, one.held]),
  );
  const all = unhealthy.map((view) => {
    const own = view.state === 'failed' ? undefined : held.get(view.name);
    return problem('certificate.unhealthy', {
      subject: view.name,
      severity: view.state === 'expired' ? 'error' : 'warning',
      since: own && warnsAt(own),
      short: `certificate for ${view.name} ${certificateText({ ...view, reason: undefined }, now)}`,
      text: `the certificate for ${view.name} ${certificateText(view, now)}`,
      ...lookAt('https', 'ls'),
      tail: '',
    });
  });
  if (all.length <= 3) return all;
  return withFewLines(all, 2, (count) => `${count} more certificates need attention: skep https ls`);
}
