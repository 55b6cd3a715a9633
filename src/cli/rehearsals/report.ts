/** Formats a rehearsal's plan and report as unescaped lines. */

import type { RehearsalPlan } from '../../api/rehearsals/rehearsal-routes.ts';
import type { CopiedVolume, Rehearsal, RehearsedService } from '../../model/rehearsal.ts';
import { outcomeWords, rehearsalLabel } from '../../wording/rehearsals/rehearsal-text.ts';
import { sizeText } from '../../wording/volumes/volume-text.ts';
import { formatDuration } from '../core/format.ts';

const tookText = (ms: number): string => (ms < 60_000 ? `${(ms / 1_000).toFixed(1)}s` : formatDuration(ms));

const sourceLabels = {
  snapshot: 'a snapshot',
  copy: 'a copy',
  backup: 'a backup',
  standby: 'a clone of the standby copy',
  point: 'a restore point',
  primary: 'a copy of the primary database',
} as const;

function sourceText({ from }: Pick<CopiedVolume, 'from'>): string {
  if (from === undefined) return 'empty (no data yet)';
  const what = from.backup === undefined ? sourceLabels[from.how] : `backup ${from.backup.id}`;
  return `${what} (${sizeText(from.bytes)}) on ${from.cellId}`;
}

export function planLines(plan: RehearsalPlan): string[] {
  const { application, services, volumes, room, pauses, pauseLimitMs, lastPauseMs, notes } = plan;
  const last = lastPauseMs === undefined ? '' : ` (last time ${tookText(lastPauseMs)})`;
  return [
    `Skep will start an isolated test copy of ${application}, which can reach only its own services:`,
    ...services.map(
      ({ name, image, instances }) =>
        `  service ${name}: ${image}${instances > 1 ? `, ${instances} instances` : ''}`,
    ),
    ...volumes.map((one) => `  volume ${one.name}: ${sourceText(one)}`),
    ...room.map(({ cellId, neededBytes, freeBytes }) => {
      const needed = neededBytes === 0 ? 'only changes made after the snapshot' : sizeText(neededBytes);
      return `Disk space required on ${cellId}: ${needed} (${sizeText(freeBytes)} free).`;
    }),
    pauses.length === 0
      ? 'No containers will be paused.'
      : `Skep will pause ${pauses.join(', ')} for at most ${formatDuration(pauseLimitMs)}${last}. Connections stay open during the pause.`,
    ...notes.map((note) => `Note: ${note}.`),
  ];
}

const doneWords = { completed: 'completed in', healthy: 'healthy after', running: 'running after' } as const;

function serviceText({ state, goal, since, tookMs = 0, text }: RehearsedService): string {
  switch (state) {
    case 'waiting':
      return 'waiting';
    case 'going':
      return goal === 'completed' ? 'running' : 'starting';
    case 'done':
      return `${doneWords[goal]} ${tookText(tookMs)}${goal === 'running' ? '; no health check defined' : ''}`;
    case 'failed':
      return `FAILED after ${tookText(tookMs)}: ${text}`;
    case 'skipped':
      return since === undefined ? 'not started' : 'not evaluated';
  }
}

function volumeText(volume: CopiedVolume, { phase }: Rehearsal): string {
  const { from, isFilled, pauseMs, set } = volume;
  if (from === undefined || isFilled)
    return `${sourceText(volume)}${pauseMs ? `, with a pause of ${tookText(pauseMs)}` : ''}`;
  if (phase !== 'copying' && phase !== 'preparing') return 'not copied';
  return set === undefined ? 'waiting' : `receiving ${sourceText(volume)}`;
}

/** One line for each volume and service. */
export function progressLines(rehearsal: Rehearsal): string[] {
  const rows = [
    ...rehearsal.volumes.map((one) => [`volume ${one.name}`, volumeText(one, rehearsal)] as const),
    ...rehearsal.services.map((one) => [one.name, serviceText(one)] as const),
  ];
  const width = Math.max(0, ...rows.map(([name]) => name.length));
  return rows.map(([name, text]) => `${name.padEnd(width)}  ${text}`);
}

export function reportLines(rehearsal: Rehearsal): string[] {
  const { name, purpose, services, notes, result } = rehearsal;
  // These rehearsals start automatically, so the user never saw a plan.
  const namesImages = (purpose === 'watch' || purpose === 'follow') && services.length > 0;
  // Avoid `result.text` here, since it repeats the log for readers who see only the result.
  const failed = services.flatMap((one) => (one.state === 'failed' ? `${one.name}: ${one.text}` : []));
  const what = `The ${rehearsalLabel(rehearsal)} ${name}`;
  return [
    ...progressLines(rehearsal),
    ...services.flatMap(({ name: own, log = [] }) =>
      log.length === 0 ? [] : ['', `Last output from ${own}:`, ...log.map((line) => `  ${line}`), ''],
    ),
    ...(namesImages ? [`Images: ${services.map((one) => `${one.name}=${one.image}`).join(', ')}`] : []),
    ...notes.map((note) => `Note: ${note}.`),
    result === undefined
      ? `${what} is in progress.`
      : `${what} ${outcomeWords[result.outcome]}: ${failed.join('; ') || result.text}`,
  ];
}
