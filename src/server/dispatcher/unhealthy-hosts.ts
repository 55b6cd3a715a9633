/**
 * Tracks current problems on this server's host and on the cells. Reports take effect before they are stored, because a
 * full disk may be the very reason they cannot be.
 */

import type { CellPresence } from '../../model/cell.ts';
import { type HostProblem, isOfCell } from '../../model/host-problem.ts';
import type { CellId } from '../../model/ids.ts';
import type { Replica } from '../../store/replica.ts';
import type { UnhealthyHost } from '../../wording/status/status-text.ts';

export interface UnhealthyHostsOptions {
  readonly replica: Pick<Replica, 'state'>;
  /** This server's name. `own` returns its host's problems. */
  readonly server: string;
  own(): readonly HostProblem[];
}

export class UnhealthyHosts {
  readonly #options: UnhealthyHostsOptions;
  /** Reports received by this server, with the store revision at the time. A newer record takes precedence. */
  readonly #heard = new Map<
    CellId,
    { readonly troubles: readonly HostProblem[]; readonly revision: number }
  >();

  constructor(options: UnhealthyHostsOptions) {
    this.#options = options;
  }

  /** Receives the presence of a cell before it is stored. */
  heard({ cellId, troubles = [] }: CellPresence): void {
    this.#heard.set(cellId, { troubles, revision: this.#options.replica.state.revision });
  }

  list(): UnhealthyHost[] {
    const { replica, server, own } = this.#options;
    const hosts: UnhealthyHost[] = [{ host: server, troubles: own() }];
    for (const { value, revision } of replica.state.cells.values()) {
      const heard = this.#heard.get(value.cellId);
      const isNewer = heard !== undefined && heard.revision >= revision;
      const troubles = isNewer ? heard.troubles : (value.troubles ?? []);
      if (value.cellId !== server) hosts.push({ host: value.cellId, troubles });
      // Add the problems that only this host's cell can detect.
      else hosts[0] = { host: server, troubles: [...own(), ...troubles.filter(isOfCell)] };
    }
    return hosts.filter(({ troubles }) => troubles.length > 0);
  }
}
