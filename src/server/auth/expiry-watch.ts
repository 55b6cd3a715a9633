/** Polls the expiry dates of host and user certificates, which are not in the state replica. */

import type { Listed } from '../../api/auth/returning.ts';
import type { FoundProblem } from '../../api/status/problem.ts';
import { pause, withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { certificateSchema, type User, userSchema } from '../../model/auth.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import { hostPrefix, memberPrefix, userPrefix } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ApiContext } from '../context.ts';
import { absenceProblems, caProblems, unrenewedProblems, userProblems } from './problems.ts';
import { listRecords, memberKey, memberPut } from './records.ts';
import { isKnownHost } from './returning.ts';

export interface ExpiryOptions extends Pick<ApiContext, 'bbs' | 'replica' | 'clock' | 'log'> {
  /** The valid CAs: when the last one expires, and SHA-256 of each. Undefined without TLS. */
  authorities(): { readonly endsAt: Millis; readonly hashes: readonly string[] } | undefined;
}

/** Polls more often while a renewal is due, so that the problem clears soon afterwards. */
export const expiryReadMs = { calm: 5 * 60_000, due: 15_000 };
const readDeadlineMs = 10_000;

/** A server without a cell is treated as up. Other problems report when it is unresponsive. */
const isThere = ({ cells, servers, roster }: ClusterState, name: CellId): boolean =>
  cells.has(name) || (servers.has(name) && !Object.hasOwn(roster?.value.cells ?? {}, name));

export class ExpiryWatch {
  readonly #options: ExpiryOptions;
  #authorities: ReturnType<ExpiryOptions['authorities']>;
  #hosts: readonly Listed[] = [];
  #users: readonly User[] = [];
  /** Serial numbers of live hosts' certificates that were overdue at the last poll. */
  #late: ReadonlySet<string> = new Set();
  /**
   * Those that were also overdue at the poll before. This excludes a host that has just started and is still renewing.
   */
  #unrenewed: ReadonlySet<string> = new Set();

  constructor(options: ExpiryOptions) {
    this.#options = options;
  }

  problems(state: ClusterState, now: Millis): FoundProblem[] {
    return [...caProblems(this.#authorities?.endsAt, now), ...this.#ofHolders(state, now)];
  }

  #ofHolders(state: ClusterState, now: Millis): FoundProblem[] {
    const trust = { authorities: this.#authorities?.hashes ?? [], restoredAt: state.restored?.value.at };
    const ofHost = ({ record, isMember }: Listed): FoundProblem[] => {
      const { name, serial } = record;
      if (isThere(state, name)) return this.#unrenewed.has(serial) ? unrenewedProblems(record, now) : [];
      // A server signs its own certificate when it starts.
      if (state.servers.has(name) || !(isMember || isKnownHost(state, name))) return [];
      return absenceProblems({ record, isMember: true }, trust, now);
    };
    return [...this.#hosts.flatMap(ofHost), ...this.#users.flatMap((user) => userProblems(user, now))];
  }

  /** Runs until the signal aborts. Keeps the last result while there is no quorum. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, log, replica } = this.#options;
    const late = () => new SkepError('Timeout', 'etcd did not respond in time');
    let isDue: boolean;
    do {
      await withDeadline(clock, readDeadlineMs, signal, late, (within) => this.#read(within)).catch(
        (error: unknown) => log.debug('monitor.certificates_unread', { reason: messageOf(error) }),
      );
      isDue = this.#late.size > 0 || this.#ofHolders(replica.state, clock.now()).length > 0;
    } while (await pause(clock, isDue ? expiryReadMs.due : expiryReadMs.calm, signal));
  }

  async #read(signal: AbortSignal): Promise<void> {
    const { bbs, replica, clock, authorities } = this.#options;
    this.#authorities = authorities();
    if (this.#authorities === undefined) return;
    const records = await listRecords({ bbs }, hostPrefix, certificateSchema, signal);
    const members = new Set((await bbs.list(memberPrefix, { signal })).records.map(({ key }) => key));
    this.#hosts = records.map((record) => ({ record, isMember: members.has(memberKey(record.name)) }));
    this.#users = await listRecords({ bbs }, userPrefix, userSchema, signal);
    const late = records
      .filter((one) => isThere(replica.state, one.name) && unrenewedProblems(one, clock.now()).length > 0)
      .map(({ serial }) => serial);
    this.#unrenewed = new Set(late.filter((serial) => this.#late.has(serial)));
    this.#late = new Set(late);
    await this.#noteMembers(signal);
  }

  /** Records every live cell as a member, even if it joined under an older release or was forgotten. */
  async #noteMembers(signal: AbortSignal): Promise<void> {
    const { bbs, replica } = this.#options;
    for (const { record, isMember } of this.#hosts) {
      const presence = isMember ? undefined : replica.state.cells.get(record.name);
      if (presence === undefined) continue;
      const compare = [{ key: presence.key, revision: presence.revision }];
      await bbs.commit([{ compare, puts: [memberPut(record.name)] }], { signal });
    }
  }
}
