/** Formats `status`, `why` and events for the terminal. All text from the cluster is escaped here. */

import { withTimes } from '../../api/moments.ts';
import { type PlacementScores, scoreColumns, scoreSentences } from '../../api/status/placement-scores.ts';
import { helpLines, type Shortfall, shortfallColumns } from '../../api/status/shortfall.ts';
import type { Headline, Status } from '../../api/status/status-shapes.ts';
import type { Why } from '../../api/status/why-shapes.ts';
import { plural } from '../../base/core/text.ts';
import { roughSpan } from '../../base/core/words.ts';
import type { ClusterEvent } from '../../model/event.ts';
import { instanceState } from '../../wording/descriptions/instance-status.ts';
import { problemGroups } from '../../wording/status/problem-groups.ts';
import { quorumLine, survivesText } from '../../wording/status/status-text.ts';
import { whyGroups } from '../../wording/status/why-groups.ts';
import { escapeLines, escapeText } from './escape.ts';
import type { Paint } from './format.ts';
import { formatAge, formatTime } from './format.ts';
import { groupLines } from './problem-prose.ts';
import { type Column, renderTable } from './table.ts';

const dayMs = 86_400_000;

/** Explains an instance's placement with a summary and a score table. */
export function scoreLines(standing: PlacementScores, paint: Paint): string[] {
  const { ranking } = standing;
  const table = renderTable(scoreColumns(ranking), ranking, { headers: true, wide: true });
  const lines = [...scoreSentences(standing).map((text) => escapeText(text)), ...table];
  return ['', paint('bold', 'Placement'), ...lines.map((line) => `  ${line}`)];
}

/**
 * Formats the summary first, then the supporting details.
 * @param offsetMinutes the user's time zone offset
 */
export function whyLines(why: Why, now: number, paint: Paint, offsetMinutes: number | undefined): string[] {
  const lines = why.outage === undefined ? [] : [paint('bold', escapeText(why.outage))];
  const spoken = (sentence: string): string =>
    withTimes(sentence, (at) => {
      const time = formatTime(at, offsetMinutes);
      return Math.abs(now - at) < dayMs ? time.slice(11, 19) : time.slice(0, 16);
    });
  const head = spoken(headOf(why));
  if (head !== '') lines.push(paint('bold', escapeText(why.subject)), `  ${indented(head, 2)}`);
  for (const { name, first, count } of whyGroups(why.instances)) {
    const { actual, summary, hint } = first;
    const age =
      count === 1 ? ` for ${formatAge(actual.retire?.since ?? actual.since, now)}` : ` (${count} instances)`;
    if (lines.length > 0) lines.push('');
    lines.push(`${paint('bold', escapeText(name))}  ${escapeText(instanceState(actual))}${age}`);
    lines.push(`  ${indented(spoken(summary), 2)}`);
    if (hint !== undefined) lines.push(`  ${paint('cyan', 'Try:')} ${indented(hint, 2)}`);
  }
  if (why.shortfall !== undefined) lines.push('', ...shortfallLines(why.shortfall, now, paint));
  if (why.task !== undefined && why.task.summary !== why.summary)
    lines.push(
      '',
      `${paint('bold', 'Task with the same name')}`,
      `  ${indented(spoken(why.task.summary), 2)}`,
    );
  if (why.task?.hint !== undefined) lines.push(`  ${paint('cyan', 'Try:')} ${indented(why.task.hint, 2)}`);
  if (why.standing !== undefined) lines.push(...scoreLines(why.standing, paint));
  if (why.events.length > 0) {
    lines.push('', paint('bold', 'Events, newest first'));
    for (const event of [...why.events].reverse())
      lines.push(`  ${formatAge(event.at, now).padStart(7)} ago  ${eventText(event)}`);
  }
  return lines;
}

/** Lists what each cell is missing, followed by possible fixes. */
function shortfallLines(shortfall: Shortfall, now: number, paint: Paint): string[] {
  const table = renderTable(shortfallColumns(now), shortfall.cells, { headers: true, wide: true });
  const helps = helpLines(shortfall).map(([change, effect]) => `  ${escapeText(`${change}: ${effect}`)}`);
  return [...table.map((line) => `  ${line}`), '', paint('bold', 'Possible fixes'), ...helps];
}

/** The heading above the instances. Per-instance details appear below, with the instance's name and age. */
const headOf = ({ summary, head }: Why): string => head ?? summary;

function indented(text: string, columns: number): string {
  return escapeLines(text).replaceAll('\n', `\n${' '.repeat(columns)}`);
}

function eventText(event: ClusterEvent): string {
  const where =
    event.cellId === undefined || event.message.includes(event.cellId) ? '' : ` [${event.cellId}]`;
  const actor = event.actor === undefined ? '' : ` (by ${event.actor})`;
  return escapeText(`${event.type}  ${event.subject}: ${event.message}${where}${actor}`);
}

/** One line of `skep events`. */
export function eventLine(event: ClusterEvent, offsetMinutes: number | undefined): string {
  return `${formatTime(event.at, offsetMinutes)}  ${eventText(event)}`;
}

const signs = { ok: ['green', '✓'], warn: ['yellow', '!'], bad: ['red', '✗'] } as const;

/** The same as the first line of the terminal UI: `✗ 3 services down   ✗ host-e down 2m`. */
function verdictLine({ items }: Headline, now: number, paint: Paint): string {
  const texts = items.map(({ level, text, since }, at) => {
    // Later `ok` items describe the impact of losing a host, so a check mark would be misleading.
    if (level === 'ok' && at > 0) return escapeText(text);
    const [colour, sign] = signs[level];
    return `${paint(colour, sign)} ${escapeText(text)}${since === undefined ? '' : ` ${roughSpan(now - since)}`}`;
  });
  return texts.join('   ');
}

const groupsShown = 20;

/** The same entries as the UI's problem list. */
function problemEntries({ problemList }: Status, paint: Paint): string[] {
  const groups = problemGroups(problemList);
  const lines = groups.slice(0, groupsShown).flatMap((group) => groupLines(group, paint));
  const hidden = groups.length - groupsShown;
  return hidden > 0
    ? [...lines, `To see ${plural(hidden, 'more problem')}: skep ui --plain=problems`]
    : lines;
}

/** Servers repeat some problems as notes. */
const ownNotes = ({ notes = [], problemList }: Status): string[] =>
  notes.filter((note) => !problemList.some(({ text }) => note.startsWith(text)));

/** Puts the headline and problems first, since most users run `status` to troubleshoot. */
export function statusLines(status: Status, now: number, paint: Paint): string[] {
  const lines = [verdictLine(status.verdict, now, paint)];
  lines.push(...problemEntries(status, paint));
  for (const { key, reason } of status.corrupt) {
    lines.push(`${paint('red', 'CORRUPT')}  ${escapeText(key)}: ${escapeText(reason)}`);
  }
  if (lines.length === 0) lines.push(`${paint('green', 'OK')}  nothing needs attention`);
  for (const note of ownNotes(status)) lines.push(`${paint('yellow', 'NOTE')}  ${escapeText(note)}`);
  const { lrps, tasks, cells, leader } = status;
  const leads =
    leader === undefined
      ? 'none'
      : `${leader.server}, since ${formatAge(leader.since, now)}, term ${leader.raftTerm}${status.stale === '' ? '' : '; the leader may have changed'}`;
  lines.push(
    '',
    `Cluster    ${escapeText(status.clusterId)}`,
    `Leader     ${escapeText(leads)}`,
    `Hosts      ${cells.present} present${(cells.lost ?? 0) > 0 ? `, ${cells.lost} lost` : ''}${cells.engineDown > 0 ? `, ${cells.engineDown} with the container engine down` : ''}`,
    ...(status.survives === undefined
      ? []
      : [`Tolerance  ${escapeText(survivesText(status.survives, status.servers))}`]),
    ...(status.failover ?? []).map((text) => `Failover   ${escapeText(text)}`),
    ...(status.totalLoss === undefined
      ? []
      : [`Backup     if all hosts failed, you would lose ${escapeText(status.totalLoss)}`]),
    ...quorumLines(status, now),
    ...rebalanceLines(status, now),
    ...restartLines(status, now),
    `Services   ${plural(lrps.desired, 'service')}, ${lrps.instancesRunning} of ${plural(lrps.instancesDesired, 'instance')} running${lrps.completed ? `, ${lrps.completed} completed` : ''}${trouble(status)}`,
    `Tasks      ${tasks.pending} pending, ${tasks.running} running, ${tasks.completed} completed`,
    `Answered   by ${escapeText(status.server)} ${escapeText(status.version)} at revision ${status.revision}`,
    '',
    'Servers',
  );
  const rows = renderTable(serverColumns(now), status.servers, { headers: false, wide: false });
  return [...lines, ...rows.map((row) => `  ${row}`)];
}

function quorumLines({ quorum }: Status, now: number): string[] {
  const line = quorum === undefined ? undefined : quorumLine(quorum, now);
  return line === undefined ? [] : [`Next       ${escapeText(line)}`];
}

function rebalanceLines({ rebalance }: Status, now: number): string[] {
  if (rebalance === undefined) return [];
  const { by, at, asked, left } = rebalance;
  return [
    `Rebalance  ${left} of ${plural(asked, 'move')} left, requested ${formatAge(at, now)} ago by ${escapeText(by)}`,
  ];
}

function restartLines({ changes = [] }: Status, now: number): string[] {
  return changes.flatMap(({ kind, name, done, of, by, at, problem }) => {
    if (kind !== 'restart') return [];
    const why = problem === undefined ? '' : `; stopped: ${problem}`;
    const text = `${name}: ${done} of ${plural(of, 'instance')} replaced, requested ${formatAge(at, now)} ago by ${by}${why}`;
    return [`Restart    ${escapeText(text)}`];
  });
}

type Server = Status['servers'][number];

const serverColumns = (now: number): Column<Server>[] => [
  { title: 'SERVER', cell: ({ server }) => server },
  {
    title: 'STATE',
    cell: ({ health, isBehind, agentProblem }) =>
      `${isBehind === true ? 'cut off' : health}${agentProblem === undefined ? '' : ', agent down'}`,
  },
  { title: 'ADDRESS', cell: ({ apiAddress, outerAddress }) => outerAddress ?? apiAddress },
  { title: 'VERSION', cell: ({ version }) => version },
  {
    title: 'UP',
    cell: ({ health, agentProblem, version, startedAt }) =>
      health === 'unknown' || version === '' || agentProblem !== undefined
        ? ''
        : `up ${formatAge(startedAt, now)}`,
  },
];

function trouble({ lrps }: Status): string {
  const parts = [
    lrps.unplaced > 0 ? `${lrps.unplaced} unschedulable` : '',
    lrps.crashed > 0 ? `${lrps.crashed} crashed` : '',
    lrps.suspect > 0 ? `${lrps.suspect} suspect` : '',
  ].filter((part) => part !== '');
  return parts.length === 0 ? '' : `, ${parts.join(', ')}`;
}
