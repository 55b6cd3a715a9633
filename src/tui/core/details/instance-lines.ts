/** Formats an instance record as key-value lines. */

import { type ContainerSample } from '../../../api/cells/stats-shapes.ts';
import type { InstanceView } from '../../../api/workloads/row-shapes.ts';
import { formatBytes } from '../../../base/core/text.ts';
import type { ActualLrp } from '../../../model/actual-lrp.ts';
import { outerOf, withPort } from '../../../model/address.ts';
import { instanceState, stopReason } from '../../../wording/descriptions/instance-status.ts';
import { endedSidecarsText } from '../../../wording/workloads/sidecar-text.ts';
import { fact, gap, heading, present, timeText } from '../answer-lines.ts';
import type { LogLine } from '../log-buffer.ts';
import type { PageContext } from '../page.ts';
import { updateOf } from '../running-updates.ts';
import type { TextLine } from '../text-line.ts';

export function factLines(record: InstanceView, context: PageContext): readonly TextLine[] {
  const { state, presence, netInfo, retire } = record;
  const bad = state === 'CRASHED' || presence === 'SUSPECT';
  // `since` is not reset by a readiness check or a stop request, which have their own lines below.
  const word = instanceState({ state, presence, routable: true });
  const ports = netInfo?.ports.map(
    ({ containerPort, hostPort }) => `${withPort(outerOf(netInfo), hostPort)} to ${containerPort}`,
  );
  return present([
    { key: 'state', text: `${word} since ${timeText(record.since, context)}`, role: bad ? 'bad' : 'strong' },
    healthLine(record),
    fact('step', record.step),
    // Only shown during an update. At other times, all instances have the same version.
    fact(
      'version',
      updateOf(context.status, record.guid) === undefined ? '' : String(record.definition ?? 1),
    ),
    fact('check output', record.checkOutput, 'warn'),
    fact('sidecars', endedSidecarsText(record)),
    fact('host', record.cellId),
    fact('ports', ports?.join(', ')),
    fact('address', netInfo?.instanceAddress),
    retire === undefined
      ? undefined
      : {
          key: 'stopping',
          text: `since ${timeText(retire.since, context)}: ${stopReason(retire)}`,
          role: 'warn',
        },
    fact('unschedulable', record.placementError?.message, 'bad'),
    fact('container', record.containerId?.slice(0, 12)),
    fact('guid', record.instanceGuid),
  ]);
}

/** The health check result: liveness while the instance is starting, readiness afterwards. */
function healthLine({ state, routable }: ActualLrp): TextLine | undefined {
  if (state === 'CLAIMED') return { key: 'health', text: 'starting: not healthy yet', role: 'warn' };
  if (state !== 'RUNNING') return undefined;
  return routable
    ? { key: 'health', text: 'healthy and ready', role: 'ok' }
    : { key: 'health', text: 'healthy, but not ready: it receives no traffic', role: 'warn' };
}

/** Lists the usage of each container. Empty for an instance without sidecars. */
export function containerLines(containers: readonly ContainerSample[] = []): readonly TextLine[] {
  const example = containers[1]?.name;
  if (example === undefined) return [];
  return [
    gap,
    heading('Containers'),
    ...containers.map(({ name, cpuPercent, memoryBytes }) => ({
      key: name.split(':')[1] ?? 'main',
      text: `running; CPU ${Math.round(cpuPercent)}%, memory ${formatBytes(memoryBytes)}`,
    })),
    { text: `To select one: ":logs ${example}", ":shell ${example}"`, role: 'dim' },
  ];
}

/** The last crash with its message, and where the instance crashed before. Empty when it never crashed. */
export function crashLines(
  record: ActualLrp | undefined,
  lastLines: readonly LogLine[],
  context: PageContext,
): readonly TextLine[] {
  if (record === undefined || record.crashCount === 0) return [];
  const { crashCount, crashReason = 'unknown reason', crashes = [] } = record;
  const last = lastLines.map(({ text }): TextLine => ({ text: `  ${text}`, role: 'dim' }));
  return [
    gap,
    heading('Crashes'),
    { key: 'last', text: crashReason, role: 'bad' },
    { key: 'consecutive', text: String(crashCount) },
    ...[...crashes]
      .sort((a, b) => b.at - a.at)
      .slice(0, 5)
      .map(({ cellId, at }, place) => ({
        key: place === 0 ? 'lately' : '',
        text: `on ${cellId} ${timeText(at, context)}`,
      })),
    ...(last.length === 0 ? [] : [{ text: 'Last log lines:', role: 'text' as const }, ...last]),
  ];
}
