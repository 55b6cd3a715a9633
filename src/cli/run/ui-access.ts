/** The terminal UI shows the whole cluster, so it would hang for an application-scoped user. */
import { closedTo } from '../../api/access.ts';
import { certificateFacts } from '../../base/node/x509-facts.ts';
import type { NamedContext } from '../core/context.ts';

/** Checks the certificate locally, because the UI must open even when the servers are down. */
export function refuseLimited(named: NamedContext | undefined): void {
  const identity = named && certificateFacts(named.context.certificate).identity;
  if (identity?.application !== undefined) throw closedTo(identity);
}

export const rolesOf = (named: NamedContext | undefined) =>
  named && certificateFacts(named.context.certificate).identity?.roles;
