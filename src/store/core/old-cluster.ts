/**
 * Collects an old store's cells and servers for the store that replaces it. None is assumed to be online, so the new
 * cluster waits for them to reconnect.
 */

import { appendTo } from '../../base/core/collections.ts';
import { readJson } from '../../base/core/read-json.ts';
import { certificateSchema } from '../../model/auth.ts';
import { defaultZone } from '../../model/cell.ts';
import { hasHostRole } from '../../model/identity.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import { type Quorum, quorumAwaiting } from '../../model/quorum.ts';
import type { Strays } from '../../model/restored.ts';
import type { Roster, RosterMember } from '../../model/roster.ts';
import { claimant } from './claims.ts';
import { decode, encode } from './codec.ts';
import { certificatePrefix, parseKey, quorumKey, rosterKey, straysKey } from './keys.ts';
import type { Put } from './records.ts';

export class OldCluster {
  readonly #present = new Map<CellId, Pick<RosterMember, 'zone' | 'version'>>();
  readonly #servers: string[] = [];
  /** Instance guids and task attempts, by cell. */
  readonly #known = new Map<CellId, string[]>();
  readonly #userSerials: string[] = [];
  #roster: Roster | undefined;
  #formerServers: Quorum['formerServers'];

  /** The servers of the old cluster. */
  get servers(): readonly string[] {
    return this.#servers;
  }

  /** The serial numbers of the old cluster's user certificates. */
  get userSerials(): string[] {
    return [...this.#userSerials];
  }

  /** Notes one record. Records that cannot be read are skipped. */
  see(text: string, value: string): void {
    if (text.startsWith(certificatePrefix)) this.#seeCertificate(value);
    const key = parseKey(text);
    switch (key?.kind) {
      case 'actual': {
        const lrp = decode('actual', value);
        if (lrp.ok) this.#know(claimant(lrp.value), lrp.value.instanceGuid);
        return;
      }
      case 'task': {
        const task = decode('task', value);
        if (task.ok && task.value.state === 'RUNNING') this.#know(task.value.cellId, task.value.attempt);
        return;
      }
      case 'presence': {
        const presence = decode('presence', value);
        if (presence.ok) this.#present.set(key.cellId, presence.value);
        return;
      }
      case 'server':
        this.#servers.push(key.server);
        return;
      case 'roster': {
        const roster = decode('roster', value);
        if (roster.ok) this.#roster = roster.value;
        return;
      }
      case 'quorum': {
        const quorum = decode('quorum', value);
        if (quorum.ok) this.#formerServers = quorum.value.formerServers;
        return;
      }
      default:
    }
  }

  /** @param server the only server of the new store */
  heritage(server: string, at: Millis): Put[] {
    const others = this.#servers.filter((name) => name !== server);
    const cellIds = new Set([...this.#present.keys(), ...this.#known.keys()]);
    const quorum = { ...quorumAwaiting(others, at), formerServers: this.#formerServers };
    return [
      { key: rosterKey, value: encode('roster', this.#awaitedRoster(at)) },
      { key: quorumKey, value: encode('quorum', quorum) },
      ...[...cellIds].map((cellId) => {
        const known = this.#known.get(cellId) ?? [];
        const strays: Strays = { v: 1, cellId, epoch: at, known, instances: [], tasks: [] };
        return { key: straysKey(cellId), value: encode('strays', strays) };
      }),
    ];
  }

  #seeCertificate(value: string): void {
    // Servers reject a certificate with a corrupt record, since it could not be revoked.
    const record = readJson(certificateSchema, value);
    if (record !== undefined && !hasHostRole(record.roles)) this.#userSerials.push(record.serial);
  }

  #know(cellId: CellId | undefined, unique: string | undefined): void {
    if (cellId === undefined || unique === undefined) return;
    appendTo(this.#known, cellId, unique);
  }

  #awaitedRoster(at: Millis): Roster {
    const awaited = ({ zone, version }: Pick<RosterMember, 'zone' | 'version'>): RosterMember => ({
      zone,
      version,
      lostAt: at,
      awaitedSince: 0,
    });
    const cells: Record<CellId, RosterMember> = {};
    // Include cells known only from their instances, which must still be accounted for.
    for (const cellId of this.#known.keys()) cells[cellId] = awaited({ zone: defaultZone });
    for (const [name, member] of Object.entries(this.#roster?.cells ?? {})) {
      cells[name as CellId] = member.settled === true ? member : awaited(member);
    }

    // A cell with a presence was not lost, even if the roster says so.
    for (const [cellId, presence] of this.#present) cells[cellId] = awaited(presence);
    return { v: 1, cells };
  }
}
