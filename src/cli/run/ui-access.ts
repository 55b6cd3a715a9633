/** The terminal UI shows the whole cluster, so it would wait for ever for a user of one application. */
import { closedTo } from '../../api/access.ts';
import { certificateFacts } from '../../base/node/x509-facts.ts';
import type { NamedContext } from '../core/context.ts';

/** It asks no server, because the UI must open while they are away. */
export function refuseLimited(named: NamedContext | undefined): void {
  const identity = named && certificateFacts(named.context.certificate).identity;
  if (identity?.application !== undefined) throw closedTo(identity);
}

export const rolesOf = (named: NamedContext | undefined) =>
  named && certificateFacts(named.context.certificate).identity?.roles;
