/** The certificates of routes, for lists and for `skep status`. */

import { certificateView, type RouteCertificateView } from '../../../api/routes/certificate-view.ts';
import { notShownYet } from '../../../api/routes/edge-shapes.ts';
import type { CellId } from '../../../model/ids.ts';
import { namesFor } from '../../../model/route-certificate.ts';
import { certificateUses, httpsSettingsOf } from '../../../store/core/route-certificates.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import type { EdgeReport } from '../feed.ts';

type Reports = ReadonlyMap<CellId, EdgeReport>;

const worstFirst = ['expired', 'failed', 'expiring', 'pending', 'valid', 'unused'];

/** HAProxy serves the wildcard certificate for a name that has none of its own. */
function withWildcard({ edge }: ClusterState, view: RouteCertificateView, now: number): RouteCertificateView {
  if (view.state !== 'failed' || view.notAfter !== undefined) return view;
  const [, name = ''] = namesFor(view.name);
  const { held, isKeyLost } = edge.certificates.get(name)?.value ?? {};
  const isShown = held !== undefined && held.notAfter > now && !isKeyLost && edge.routes.has(name);
  return isShown
    ? { ...view, reason: `serving the certificate for ${name} in the meantime; ${view.reason}` }
    : view;
}

/**
 * Returns a function that explains why an edge host is not serving a certificate yet. Hosts without a report are
 * ignored.
 */
function lackFinder(
  state: ClusterState,
  reports: Reports,
): (view: RouteCertificateView) => string | undefined {
  const edges = [...reports].map(([cellId, report]) => ({
    ...report,
    cellId,
    reasons: new Map(report.gaps?.map(({ certificate, reason }) => [certificate, reason])),
  }));
  return ({ name, hosts }) => {
    const storedAt = state.edge.certificates.get(name)?.revision ?? 0;
    for (const { cellId, isCurrent, revision = -1, reasons } of edges) {
      const host = hosts.find((one) => reasons.has(one));
      const isLate = !isCurrent && revision < storedAt;
      if (host !== undefined || isLate)
        return `edge host ${cellId}: ${isLate ? notShownYet(name) : reasons.get(host)}`;
    }
    return undefined;
  };
}

/**
 * Sorted worst first. Each HTTPS hostname appears in exactly one view's `hosts`.
 * @param reports if given, a certificate is `valid` only once the edge hosts serve it
 */
export function certificateViews(
  state: ClusterState,
  now: number,
  reports: Reports = new Map(),
): RouteCertificateView[] {
  const lackOf = lackFinder(state, reports);
  const asShown = (view: RouteCertificateView): RouteCertificateView => {
    const reason = view.state === 'valid' ? lackOf(view) : undefined;
    return reason === undefined ? view : { ...view, state: 'pending', reason };
  };
  const settings = httpsSettingsOf(state);
  return [...certificateUses(state).values()]
    .map(({ certificate, hosts }) => certificateView(certificate, hosts, settings, now))
    .map((view) => asShown(withWildcard(state, view, now)))
    .sort((a, b) => worstFirst.indexOf(a.state) - worstFirst.indexOf(b.state) || (a.name < b.name ? -1 : 1));
}
