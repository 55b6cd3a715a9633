/** Human-readable descriptions of LRPs and tasks. The raw page shows the exact records. */

import type { LrpView } from '../../../api/endpoints.ts';
import { watchText } from '../../../api/images/watch-text.ts';
import { serviceDifferences } from '../../../api/networking/service-diff.ts';
import { fieldText } from '../../../api/updates/definition-diff.ts';
import { asleepWords, autoscaleText, isAsleep } from '../../../api/workloads/autoscale-text.ts';
import { shownEnv } from '../../../api/workloads/hidden-values.ts';
import { healthcheckText, optionFacts } from '../../../api/workloads/option-facts.ts';
import type { TaskView } from '../../../api/workloads/row-shapes.ts';
import { sidecarsText } from '../../../api/workloads/sidecar-text.ts';
import { stepsText } from '../../../api/workloads/steps-text.ts';
import { formatMb, shellWord } from '../../../base/core/text.ts';
import { roughSpan, spanOf } from '../../../base/core/words.ts';
import type { Check } from '../../../model/check.ts';
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import { logLimitText } from '../../../model/log-limit.ts';
import type { PlacementRules } from '../../../model/placement.ts';
import { reservedMb } from '../../../model/resources.ts';
import { secretFacts } from '../../../model/secret-use.ts';
import { type Sidecar } from '../../../model/sidecar.ts';
import { startText } from '../../../model/sidecar-definition.ts';
import { withoutSidecars } from '../../../model/sidecar-use.ts';
import type { Task } from '../../../model/task.ts';
import { mountText } from '../../../model/volume-use.ts';
import { grouped } from '../columns-format.ts';
import type { PageContext } from '../page.ts';
import type { TextLine } from '../text-line.ts';
import { fact, gap, heading, present, timeText } from './lines.ts';

/** Describes an LRP, omitting unset fields. */
export function lrpLines({ desired, counts }: LrpView, context: PageContext): readonly TextLine[] {
  const { instances, everyCell, removedAt, domain, generation, createdAt, updatedAt, memoryMb } = desired;
  const wanted = instances - (counts.completed ?? 0);
  const isWhole = counts.ready >= wanted && counts.crashed + counts.unclaimed === 0;
  return present([
    removedAt === undefined
      ? undefined
      : { key: 'being removed', text: `since ${timeText(removedAt, context)}`, role: 'warn' },
    {
      key: 'instances',
      text:
        wanted <= 0 && instances > 0
          ? 'all completed'
          : `${grouped(counts.ready)} of ${grouped(wanted)} ready${everyCell === true ? ', one per eligible host' : ''}`,
      role: isWhole ? 'ok' : 'bad',
    },
    countsLine(counts),
    fact('state', isAsleep(desired) ? asleepWords : undefined),
    fact('autoscale', desired.autoscale && autoscaleText(desired.autoscale)),
    fact('last scaled', desired.autoscaled?.text),
    fact('watch image', desired.watchImage && watchText(desired.watchImage)),
    ...workloadLines(desired),
    fact('sidecars', sidecarsText(desired)),
    { key: 'total', text: `${amount(memoryMb && reservedMb(desired) * instances)} of memory` },
    ...lrpOnlyLines(desired),
    { key: 'domain', text: domain },
    { key: 'generation', text: String(generation) },
    { key: 'created', text: timeText(createdAt, context) },
    { key: 'changed', text: timeText(updatedAt, context) },
    ...longLines(withoutSidecars(desired)),
    ...(desired.sidecars ?? []).flatMap(sidecarLines),
  ]);
}

function sidecarLines(own: Sidecar): readonly (TextLine | undefined)[] {
  return [
    gap,
    heading(`Sidecar ${own.name}`),
    { key: 'starts', text: startText(own) },
    ...workloadLines(own),
    fact('health checks', own.checks.map(checkText).join('; ')),
    fact('healthcheck', own.healthcheck && healthcheckText(own.healthcheck)),
    fact('readiness checks', own.readinessChecks.map(checkText).join('; ')),
    ...longLines({ ...own, annotation: '' }, ` of ${own.name}`),
  ];
}

export function taskLines(task: TaskView, context: PageContext): readonly TextLine[] {
  const { state, failed, createdAt, startedAt, firstCompletedAt } = task;
  const ended = firstCompletedAt !== undefined;
  const outcome = !ended ? state : failed ? `${state}: failed` : `${state}: succeeded`;
  const ran = startedAt === undefined ? undefined : (firstCompletedAt ?? context.now) - startedAt;
  return present([
    { key: 'state', text: outcome, role: failed ? 'bad' : ended ? 'ok' : 'strong' },
    fact('step', task.step),
    fact('failure', task.failureReason, 'bad'),
    fact('exit code', task.exitCode === undefined ? undefined : String(task.exitCode)),
    fact('result', task.result),
    fact('host', task.cellId),
    task.rejectionCount === 0
      ? undefined
      : {
          key: 'rejected',
          text: `${task.rejectionCount} times, last error: ${task.rejectionReason ?? 'unknown reason'}`,
          role: 'warn',
        },
    { key: 'submitted', text: timeText(createdAt, context) },
    startedAt === undefined ? undefined : { key: 'started', text: timeText(startedAt, context) },
    ended ? { key: 'finished', text: timeText(firstCompletedAt, context) } : undefined,
    fact(
      ended ? 'ran for' : 'running for',
      ran === undefined ? undefined : ended ? spanOf(ran) : roughSpan(ran),
    ),
    ...workloadLines(task),
    fact('result file', task.resultFile),
    fact('placement', placementText(task.placement)),
    { key: 'domain', text: task.domain },
    ...longLines(task),
  ]);
}

/** In a record, zero means no limit. */
const amount = (mb: number): string => (mb === 0 ? 'no limit' : formatMb(mb));

function countsLine(counts: LrpView['counts']): TextLine | undefined {
  const words: Readonly<Record<keyof LrpView['counts'], string>> = {
    running: 'running',
    ready: '',
    claimed: 'starting',
    unclaimed: 'unscheduled',
    crashed: 'crashed',
    crashing: 'running but crash-looping',
    completed: 'completed',
    suspect: 'suspect',
    evacuating: 'leaving a drained host',
    stopping: 'stopping',
  };
  const keys = Object.keys(words) as (keyof LrpView['counts'])[];
  const parts = keys.flatMap((key) => {
    const count = counts[key] ?? 0;
    return words[key] === '' || count === 0 ? [] : [`${grouped(count)} ${words[key]}`];
  });
  return fact('including', parts.join(', '));
}

function workloadLines(
  work: (DesiredLrp | Task | Sidecar) & Pick<Task, 'setup' | 'main'>,
): readonly (TextLine | undefined)[] {
  const { action, cpuWeight, cpuMilli, maxPids, memoryMb, diskMb } = work;
  const cores = cpuMilli === 0 ? 'no limit' : `at most ${cpuMilli / 1_000} cores`;
  return [
    { key: 'image', text: work.image },
    ...(work.pull === undefined ? [] : [{ key: 'pull', text: work.pull }]),
    fact('entrypoint', work.entrypoint && (work.entrypoint.map(shellWord).join(' ') || 'none')),
    {
      key: 'command',
      text: action.args.map(shellWord).join(' ') || (work.entrypoint?.length ? 'none' : 'image default'),
    },
    fact('setup', work.setup && stepsText(work.setup)),
    fact('steps', work.main && stepsText(work.main)),
    fact('directory', action.dir),
    fact('user', action.user),
    { key: 'memory', text: amount(memoryMb) },
    { key: 'disk', text: amount(diskMb) },
    { key: 'CPU', text: `weight ${cpuWeight}, ${cores}` },
    { key: 'processes', text: maxPids === 0 ? 'no limit' : `at most ${grouped(maxPids)}` },
    work.privileged
      ? { key: 'privileged', text: 'yes: it has root access to the host', role: 'warn' }
      : undefined,
    ...optionFacts(work).map(([name, text]) => fact(fieldText(name), text)),
  ];
}

function lrpOnlyLines(desired: DesiredLrp): readonly (TextLine | undefined)[] {
  const { ports, fixedPorts, checks, readinessChecks, startTimeoutMs, stopGraceMs, priority } = desired;
  const fixed = fixedPorts.map(
    ({ containerPort, hostPort, protocol }) => `${hostPort} to ${containerPort}${protocol ? '/udp' : ''}`,
  );
  return [
    fact('ports', ports.join(', ')),
    fact('fixed host ports', fixed.join(', ')),
    fact(
      'exposed ports',
      (desired.expose ?? []).map(({ port, protocol }) => `${port}/${protocol}`).join(', '),
    ),
    ...serviceDifferences(undefined, desired.service).map(({ field, after }) => fact(field, after)),
    fact('health checks', checks.map(checkText).join('; ')),
    fact('healthcheck', desired.healthcheck && healthcheckText(desired.healthcheck)),
    fact('readiness checks', readinessChecks.map(checkText).join('; ')),
    { key: 'start timeout', text: startTimeoutMs === 0 ? 'no limit' : spanOf(startTimeoutMs) },
    { key: 'stop', text: `SIGKILL ${spanOf(stopGraceMs)} after ${desired.stopSignal ?? 'SIGTERM'}` },
    fact('log limit', logLimitText(desired)),
    fact('placement', placementText(desired.placement)),
    priority === 0 ? undefined : { key: 'priority', text: String(priority) },
  ];
}

function checkText(check: Check): string {
  const what =
    check.kind === 'command'
      ? check.args.map(shellWord).join(' ')
      : check.kind === 'tcp'
        ? `TCP port ${check.port}`
        : `GET port ${check.port} ${check.path}`;
  return `${what} every ${spanOf(check.intervalMs)}, timeout ${spanOf(check.timeoutMs)}`;
}

function placementText(rules: PlacementRules): string {
  const { os, arch, tags, runtime, volumeDrivers, sticky, spreadBy, sameCellAs, notWith, maxPerCell } = rules;
  const parts = [
    os === undefined && arch === undefined ? '' : `on ${[os, arch].filter(Boolean).join('/')}`,
    tags.length === 0 ? '' : `tags ${tags.join(' ')}`,
    runtime === undefined ? '' : `runtime ${runtime}`,
    volumeDrivers.length === 0 ? '' : `volume drivers ${volumeDrivers.join(' ')}`,
    ...(rules.constraints ?? []),
    sticky ? 'returns to its previous host' : '',
    spreadBy === undefined ? '' : `spread by ${spreadBy}`,
    sameCellAs === undefined ? '' : `on the same host as ${sameCellAs}`,
    notWith.length === 0 ? '' : `never with ${notWith.join(', ')}`,
    maxPerCell === undefined ? '' : `at most ${maxPerCell} per host`,
  ];
  return parts.filter((part) => part !== '').join(', ');
}

/** Sections that may span many lines, shown last. */
function longLines(
  work: Pick<DesiredLrp, 'env' | 'secrets' | 'files' | 'mounts' | 'labels' | 'annotation'> & {
    readonly routes?: object;
  },
  whose = '',
): readonly TextLine[] {
  const { labels, annotation, routes = {} } = work;
  const listed = (title: string, entries: readonly (readonly [string, string])[]): readonly TextLine[] =>
    entries.length === 0
      ? []
      : [gap, heading(`${title}${whose}`), ...entries.map(([key, text]) => ({ key, text }))];
  return [
    ...listed(
      'Mounts',
      (work.mounts ?? []).map((mount) => [mount.path, mountText(mount)] as const),
    ),
    ...listed('Secrets and files', secretFacts(work)),
    ...listed('Labels', Object.entries(labels)),
    ...listed(
      'Environment',
      shownEnv(work).map(({ name, value }) => [name, value] as const),
    ),
    ...listed(
      'Routes',
      Object.entries(routes).map(([key, value]) => [key, JSON.stringify(value)] as const),
    ),
    ...(annotation === '' ? [] : [gap, heading('Annotation'), { text: annotation }]),
  ];
}
