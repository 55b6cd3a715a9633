/** The certificates of routes, for lists and for `skep status`. */

import { certificateView, type RouteCertificateView } from '../../../api/routes/certificate-view.ts';
import { namesFor } from '../../../model/route-certificate.ts';
import { certificateUses, httpsSettingsOf } from '../../../store/core/route-certificates.ts';
import type { ClusterState } from '../../../store/core/state.ts';

const worstFirst = ['expired', 'failed', 'expiring', 'pending', 'valid', 'unused'];

/** HAProxy shows the wildcard for a name that has no certificate of its own. */
function withWildcard({ edge }: ClusterState, view: RouteCertificateView, now: number): RouteCertificateView {
  if (view.state !== 'failed' || view.notAfter !== undefined) return view;
  const [, name = ''] = namesFor(view.name);
  const { held, isKeyLost } = edge.certificates.get(name)?.value ?? {};
  const isShown = held !== undefined && held.notAfter > now && !isKeyLost && edge.routes.has(name);
  return isShown ? { ...view, reason: `clients get that of ${name} meanwhile; ${view.reason}` } : view;
}

/** The worst come first. Each host of a route with HTTPS is in the `hosts` of exactly one. */
export function certificateViews(state: ClusterState, now: number): RouteCertificateView[] {
  const settings = httpsSettingsOf(state);
  return [...certificateUses(state).values()]
    .map(({ certificate, hosts }) => certificateView(certificate, hosts, settings, now))
    .map((view) => withWildcard(state, view, now))
    .sort((a, b) => worstFirst.indexOf(a.state) - worstFirst.indexOf(b.state) || (a.name < b.name ? -1 : 1));
}
