/** The `:brain` page: servers and leader, problems, fault tolerance, etcd, settings and recent changes. */

import type { StoreMetrics } from '../../../api/status/doctor-shapes.ts';
import type { Status } from '../../../api/status/status-shapes.ts';
import type { Severity } from '../../../api/views/view-columns.ts';
import { formatBytes } from '../../../base/core/text.ts';
import { roughSpan } from '../../../base/core/words.ts';
import { type BrainSettings, defaultBrainSettings } from '../../../model/cell-spec.ts';
import type { Millis } from '../../../model/ids.ts';
import { lastChangeLine, quorumLine } from '../../../wording/status/status-text.ts';
import { answerOf, eventsOf, gap, problemLines, tableLines } from '../answer-lines.ts';
import type { Facts } from '../facts.ts';
import type { Page, PageContext, Want } from '../page.ts';
import type { Role } from '../screen/theme.ts';
import type { TextLine } from '../text-line.ts';
import { textPage } from '../text-page.ts';

/** When a sync of the log takes longer than this, elections and writes are slow. `skep doctor` uses the same limit. */
const slowSyncMs = 33;
/** The etcd size is highlighted from this fraction of its quota. At the quota, etcd rejects writes. */
const fullShare = 0.8;

interface Fact {
  readonly key: string;
  readonly text: string;
  readonly role: Role;
}

export function storeFacts({ server, own, problem, members }: StoreMetrics): readonly Fact[] {
  const facts: Fact[] = [];
  if (problem !== '')
    facts.push({ key: 'etcd', text: server === '' ? problem : `${server}: ${problem}`, role: 'warn' });
  if (own !== undefined) {
    const { dbBytes, dbBytesInUse, quotaBytes, alarms } = own;
    const isFull = quotaBytes > 0 && dbBytes >= quotaBytes * fullShare;
    const of = quotaBytes > 0 ? ` of ${formatBytes(quotaBytes)}` : '';
    facts.push({
      key: 'etcd size',
      text: `${formatBytes(dbBytes)}${of} on ${server}, ${formatBytes(dbBytesInUse)} in use`,
      role: isFull ? 'bad' : 'text',
    });
    facts.push({ key: 'etcd writes', ...latencies(own) });
    if (alarms.length > 0) facts.push({ key: 'etcd alarms', text: alarms.join(', '), role: 'bad' });
  }
  const others = members.filter((member) => member.server !== server || own === undefined);
  if (others.length > 0) {
    const text = others.map((member) => `${member.server} ${formatBytes(member.dbBytes)}`).join(', ');
    facts.push({ key: own === undefined ? 'etcd size' : 'other servers', text, role: 'dim' });
  }
  return facts;
}

function latencies({ fsyncP99Ms, commitP99Ms }: NonNullable<StoreMetrics['own']>): Omit<Fact, 'key'> {
  if (fsyncP99Ms === undefined && commitP99Ms === undefined)
    return { text: 'too few samples to measure latency', role: 'dim' };
  const said = [
    ...(fsyncP99Ms === undefined ? [] : [`fsync ${rounded(fsyncP99Ms)}`]),
    ...(commitP99Ms === undefined ? [] : [`commit ${rounded(commitP99Ms)}`]),
  ];
  const role = (fsyncP99Ms ?? 0) >= slowSyncMs ? 'warn' : 'text';
  return { text: `p99: ${said.join(', ')}`, role };
}

const rounded = (ms: number): string => `${ms < 10 ? Math.round(ms * 10) / 10 : Math.round(ms)} ms`;

const severities: Readonly<Record<string, Severity>> = {
  leader: 'ok',
  follower: 'ok',
  learner: 'warn',
  unknown: 'bad',
};
const eventsShown = 8;
const settingsEveryMs = 10_000;
const storeEveryMs = 5_000;

const wants: readonly Want[] = [
  { kind: 'poll', id: 'settings', route: 'getSettings', input: {}, everyMs: settingsEveryMs },
  { kind: 'poll', id: 'store', route: 'storeFigures', input: {}, everyMs: storeEveryMs },
  { kind: 'events', id: 'events' },
];

export const brainPage = (): Page =>
  textPage({
    crumb: 'brain',
    title: 'brain',
    wants,
    command: () => 'skep status',
    lines: (facts, context) => [
      ...problemLines({ ...facts, problems: { ...facts.problems, store: '' } }),
      ...serverLines(context),
      gap,
      ...factsOf(facts, context),
    ],
  });

type Server = Status['servers'][number];

function serverLines({ status, now }: PageContext): readonly TextLine[] {
  const { servers = [] } = status ?? {};
  const lines = tableLines<Server>(
    [
      { title: '  SERVER', cell: ({ server }) => `  ${server}` },
      { title: 'ROLE', cell: ({ isBehind, health }) => (isBehind ? 'isolated' : health) },
      {
        title: 'UP',
        align: 'right',
        cell: ({ version, startedAt }) => version && roughSpan(now - startedAt),
      },
      { title: 'ADDRESS', cell: ({ apiAddress }) => apiAddress },
      { title: 'VERSION', cell: ({ version }) => version },
      { title: 'MEMBER', cell: ({ memberId }) => memberId },
    ],
    servers,
  );
  return lines.map((line, at) => {
    const severity = severities[servers[at - 1]?.health ?? ''];
    return { ...line, signs: severity && [{ at: 0, severity }] };
  });
}

const fact = (key: string, text: string, role: Role = 'text'): Fact => ({ key, text, role });

/** The most urgent facts come first. */
function factsOf(facts: Facts, { status, now }: PageContext): readonly Fact[] {
  if (status === undefined) return [fact('status', 'no server has responded yet', 'warn')];
  const settings = facts.answers['settings'] as BrainSettings | undefined;
  const problem = facts.problems['store'];
  const store = problem ? { server: '', problem, members: [] } : answerOf(facts, 'store', 'storeFigures');
  const events = eventsOf(facts)
    .filter(({ type }) => /^(brain|server|record)\./.test(type))
    .slice(-eventsShown)
    .reverse();
  return [
    ...status.problems.map((text, at) => fact(at === 0 ? 'problems' : '', text, 'bad')),
    ...(status.problems.length === 0 ? [fact('problems', 'none', 'ok')] : []),
    ...(status.notes ?? []).map((text, at) => fact(at === 0 ? 'notes' : '', text)),
    ...leaderFacts(status, now),
    ...survivalFacts(status),
    ...quorumFacts(status, now),
    ...(store === undefined ? [] : storeFacts(store)),
    ...stateFacts(status, now),
    ...(settings === undefined ? [] : settingFacts(settings, now)),
    ...events.map((event, at) =>
      fact(at === 0 ? 'events' : '', `${roughSpan(now - event.at)} ${event.type}: ${event.message}`, 'dim'),
    ),
  ];
}

function leaderFacts({ leader, stale, server }: Status, now: Millis): readonly Fact[] {
  const isOld = stale === '' ? [] : [fact('stale', `data from ${server} may be stale: ${stale}`, 'bad')];
  if (leader === undefined)
    return [fact('leader', 'none: scheduling is paused until a leader is elected', 'bad'), ...isOld];
  const since = `for ${roughSpan(now - leader.since)}, Raft term ${leader.raftTerm}`;
  return [fact('leader', `${leader.server} ${since}`), ...isOld];
}

function survivalFacts({ survives }: Status): readonly Fact[] {
  if (survives === undefined) return [fact('tolerance', 'no data yet', 'dim')];
  const { cell, zone, worstCells, worstZones, cellCount, zoneCount } = survives;
  const said = (what: string, count: number, isFine: boolean, worst: typeof worstCells): Fact => {
    const [first] = worst;
    if (isFine && survives.unchecked) return fact(`lose a ${what}`, `unknown: ${survives.unchecked}`, 'warn');
    if (isFine)
      return fact(`lose a ${what}`, `any one of ${count}: all workloads could be rescheduled`, 'ok');
    if (first === undefined) return fact(`lose a ${what}`, `there is only one ${what}`, 'warn');
    return fact(
      `lose a ${what}`,
      `losing ${first.name} would leave ${first.unplaced} instances unschedulable: ${first.reason}`,
      'warn',
    );
  };
  return [said('host', cellCount, cell, worstCells), said('zone', zoneCount, zone, worstZones)];
}

/** Describes the pending membership change and the outcome of the last one. */
function quorumFacts({ quorum }: Status, now: Millis): readonly Fact[] {
  if (quorum === undefined) return [];
  const line = quorumLine(quorum, now);
  const last = lastChangeLine(quorum, now);
  const isTold = quorum.change !== undefined || quorum.next?.at !== undefined;
  return [
    ...(line === undefined ? [] : [fact('next change', line, isTold ? 'warn' : 'dim')]),
    ...(last === undefined ? [] : [fact('last change', last, quorum.last?.isDone === true ? 'dim' : 'warn')]),
  ];
}

function stateFacts(
  { revision, version, clusterId, corrupt, rebalance }: Status,
  now: Millis,
): readonly Fact[] {
  const facts: Fact[] = [];
  for (const { key, reason } of corrupt) facts.push(fact('unreadable', `${key}: ${reason}`, 'bad'));
  if (rebalance !== undefined) {
    const { by, at, asked, left } = rebalance;
    facts.push(
      fact(
        'rebalance',
        `${asked - left} of ${asked} moves done, started by ${by} ${roughSpan(now - at)} ago`,
      ),
    );
  }
  facts.push(fact('cluster', `${clusterId}, revision ${revision}, version ${version}`, 'dim'));
  return facts;
}

/** Marks each setting that differs from its default. */
function settingFacts(settings: BrainSettings, now: Millis): readonly Fact[] {
  const names = Object.keys(defaultBrainSettings).filter((name) => name !== 'v') as (keyof BrainSettings)[];
  const facts = names.map((name) => {
    const isDefault = settings[name] === defaultBrainSettings[name];
    return fact(
      name,
      `${String(settings[name])}${isDefault ? '' : ` (default ${String(defaultBrainSettings[name])})`}`,
      isDefault ? 'dim' : 'text',
    );
  });
  const until = settings.stormConfirmedUntil ?? 0;
  if (until > now)
    facts.unshift(fact('host loss', `confirmed for another ${roughSpan(until - now)}`, 'warn'));
  return facts;
}
