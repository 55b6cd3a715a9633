/** An incident can drop off the list while its cause persists. It must not be reported as resolved. */
import { kindOfCode, type ProblemCode, problemKinds } from '../../api/status/problem-codes.ts';
import type { CellId, Millis, ProcessGuid } from '../../model/ids.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { diskSampleMs, longestViewMs } from '../hosts/core/disk-trend.ts';
import { errorHistoryMs } from '../routes/core/error-share.ts';
import { unhealthyInstances } from '../workloads/unhealthy.ts';
import { type Incident, outageMark } from './incident.ts';
import { hostOf, volumeIn } from './subjects.ts';

/** These problems are tracked in server memory, and take this long to detect again after a restart. */
const relearnMs: Readonly<Partial<Record<ProblemCode, number>>> = {
  'disk.usage': 60_000,
  'lrp.memory': 60_000,
  'image.lost': 2 * 60_000,
  'disk.filling': longestViewMs + diskSampleMs,
  'route.errors': errorHistoryMs,
  'certificate.host': 2 * diskSampleMs,
  'certificate.lockout': 60_000,
};

/** @param key the key of an incident that is not in `incidents` */
export function mayLast(
  state: ClusterState,
  incidents: readonly Incident[],
  key: string,
  now: Millis,
): boolean {
  if (incidents.some(({ covers }) => covers.includes(key))) return true;
  if (key.endsWith(outageMark)) {
    const cause = key.slice(0, -outageMark.length);
    if (incidents.some((one) => one.key === cause) || mayLast(state, incidents, cause, now)) return true;
  }
  const [word = '', ...rest] = key.split(' ');
  // A newer server may have sent a code that this one does not know.
  if (kindOfCode(word) === undefined) return false;
  const one = { code: word as ProblemCode, subject: rest.join(' ') };
  const { code, subject } = one;
  if (subject.startsWith('*:')) return false;
  // Check the records, which also cover LRPs that are restarting or beyond the list limit.
  if (code === 'lrp.unhealthy') {
    const guid = subject as ProcessGuid;
    return state.lrpWatch.missing(guid) > 0 || unhealthyInstances(state, guid, now).length > 0;
  }
  const isUnlisted = (other: string) => other.startsWith(`${code} *:`);
  if (incidents.some((other) => isUnlisted(other.key) || other.covers.some(isUnlisted))) return true;
  const leader = state.leader && state.servers.get(state.leader.value.server)?.value;
  if (leader !== undefined && now - leader.startedAt < (relearnMs[code] ?? -Infinity)) return true;
  // A lost host reports nothing.
  const host =
    code === 'volume.standby' || code === 'volume.unprotected' ? volumeIn(state, one)?.home : hostOf(one);
  const isLost =
    state.roster?.value.cells[host as CellId]?.lostAt !== undefined && !state.cells.has(host as CellId);
  return isLost && code !== 'cell.lost' && problemKinds[code].subject !== 'server';
}
