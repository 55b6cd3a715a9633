/**
 * Decides the next step and report for an instance with sidecars, by choosing the container that instance-step.ts
 * evaluates. A crash of any container crashes the instance.
 */
import type { ImageDirectories } from '../../model/image-data.ts';
import type { Sidecar } from '../../model/sidecar.ts';
import { clipReason } from '../../model/workload.ts';
import type { Container } from './container.ts';
import type { Health } from './health.ts';
import {
  dueInstanceReport,
  type HostAddresses,
  type InstanceReport,
  type InstanceStep,
  type InstanceView,
  nextInstanceStep,
  whyUnwanted,
} from './instance-step.ts';
import { containersIn, lrpOfPart, type PartView, startOrder, withSharedNetwork } from './sidecars.ts';

/** `sidecar` is the step's target, or omitted for the main container. */
export type PartStep = InstanceStep & { readonly sidecar?: string | undefined };

const nothing: PartView = { container: undefined, hadContainer: false, health: undefined };

const hasSidecars = ({ desired, sidecars }: InstanceView): boolean =>
  desired?.sidecars !== undefined || (sidecars?.size ?? 0) > 0;

const isEnding = (seen: InstanceView): boolean =>
  seen.ended || seen.assigned === undefined || seen.crash !== undefined || whyUnwanted(seen) !== undefined;

/** The instance as if it had only this container. */
export function viewOfPart<V extends InstanceView>(seen: V, sidecar: string | undefined): V {
  const { container, hadContainer, health } =
    sidecar === undefined ? seen : (seen.sidecars?.get(sidecar) ?? nothing);
  const desired = seen.desired && lrpOfPart(seen.desired, sidecar);
  return { ...seen, container, hadContainer, health, desired };
}

interface Member {
  readonly sidecar: Sidecar | undefined;
  readonly view: InstanceView;
  /** The container has completed, so it is not expected to be running. */
  readonly isDone: boolean;
}

function membersOf(seen: InstanceView): Member[] {
  const hasRun = seen.assigned?.actual.state === 'RUNNING' && seen.localRestart === undefined;
  return startOrder(seen.desired ?? {}).map((sidecar) => {
    const view = viewOfPart(seen, sidecar?.name);
    const { container } = view;
    // Exited containers may have been pruned.
    const isDone =
      container === undefined
        ? hasRun && sidecar?.completes === 'must'
        : sidecar?.completes !== undefined && container.state === 'exited' && container.exitCode === 0;
    return { sidecar, view, isDone };
  });
}

const hasStarted = ({ view, isDone }: Member): boolean => isDone || view.container?.state === 'running';

const isHealthy = ({ sidecar, view, isDone }: Member): boolean =>
  isDone ||
  (sidecar?.completes !== 'must' && view.container?.state === 'running' && view.health?.phase === 'healthy');

/** Whether a container waits until an earlier one is healthy. Undefined is the main container. */
function waitsFor(own: Sidecar | undefined, earlier: Sidecar | undefined): boolean {
  if (own?.after === undefined) return true;
  return earlier === undefined ? own.after === 'healthy' : own.waitsFor?.includes(earlier.name) === true;
}

/** The next container to stop or remove. Podman cannot remove a container whose network another one uses. */
function lastContainer(seen: InstanceView): Container | undefined {
  const all = containersIn(seen);
  return all.findLast(({ state }) => state === 'running') ?? all.at(-1);
}

/** @param now the current monotonic time */
export function nextPartStep(seen: InstanceView, now: number): PartStep {
  if (!hasSidecars(seen)) return nextInstanceStep(seen, now);
  if (!isEnding(seen)) return nextWanted(membersOf(seen), now);
  const container = lastContainer(seen);
  const step = nextInstanceStep({ ...seen, container }, now);
  const first = startOrder(seen.desired ?? {})[0];
  return { ...step, sidecar: step.kind === 'launch' ? first?.name : container?.identity.sidecar };
}

function nextWanted(members: readonly Member[], now: number): PartStep {
  const steps = members.map(({ sidecar, view, isDone }, at): PartStep => {
    if (isDone) return { kind: 'none' };
    const isMissed = members.slice(at + 1).some((later) => later.view.container !== undefined);
    const step = nextInstanceStep({ ...view, hadContainer: view.hadContainer || isMissed }, now);
    // An unhealthy container still has to follow the instance's stop order.
    if (step.kind === 'stop')
      return { kind: 'crash', container: view.container, reason: step.because, sidecar: sidecar?.name };
    const mayStart = members
      .slice(0, at)
      .every((one) => (waitsFor(sidecar, one.sidecar) ? isHealthy : hasStarted)(one));
    const isStart = step.kind === 'launch' || step.kind === 'start';
    return isStart && !mayStart ? { kind: 'none' } : { ...step, sidecar: sidecar?.name };
  });
  // Report the earliest crash, which may have caused the others.
  const endOf = (step: PartStep): number =>
    (step.kind === 'crash' ? step.container?.finishedAt : undefined) ?? Number.MAX_VALUE;
  const [crash] = steps.filter(({ kind }) => kind === 'crash').sort((a, b) => endOf(a) - endOf(b));
  return crash ?? steps.find(({ kind }) => kind !== 'none') ?? { kind: 'none' };
}

/** The sidecar that the instance is waiting for, if any. */
export function awaitedSidecar(seen: InstanceView): string | undefined {
  if (!hasSidecars(seen) || isEnding(seen)) return undefined;
  const members = membersOf(seen);
  const isReady = (one: Member): boolean => one.isDone || one.view.health?.routable === true;
  return (members.find((one) => !isHealthy(one)) ?? members.find((one) => !isReady(one)))?.sidecar?.name;
}

/** An instance is healthy and ready when all its containers are. It has ended when none of them runs. */
export function duePartsReport(
  seen: InstanceView,
  host: HostAddresses,
  exposed: Parameters<typeof dueInstanceReport>[2],
  imageFolders: ImageDirectories | undefined,
): InstanceReport | undefined {
  if (!hasSidecars(seen)) return dueInstanceReport(seen, host, exposed, imageFolders);
  const last = lastContainer(seen);
  const whole = isEnding(seen)
    ? { ...seen, container: last }
    : {
        ...seen,
        container: seen.container && withSharedNetwork(seen.container, seen),
        health: healthOf(seen),
      };
  const ended = membersOf(seen).flatMap(({ sidecar, isDone }) =>
    isDone && sidecar?.completes === 'may' ? sidecar.name : [],
  );
  const due = dueInstanceReport(whole, host, exposed, imageFolders, ended);
  if (due?.method !== 'crashed' || last?.state !== 'running') return due;
  // The replacement must not start while this instance holds its ports and volumes. Until then, only mark it as
  // unroutable.
  const { state, routable, netInfo, containerId } = seen.assigned?.actual ?? {};
  if (state !== 'RUNNING' || routable !== true || netInfo === undefined || containerId === undefined)
    return undefined;
  const { guid, index, instanceGuid, reason } = due.params;
  const params = {
    guid,
    index,
    instanceGuid,
    netInfo,
    containerId,
    routable: false,
    checkOutput: clipReason(reason),
    ...(imageFolders && { imageFolders }),
  };
  return seen.reported === JSON.stringify(params) ? undefined : { method: 'started', params };
}

/** The combined health of the instance. Undefined until all its containers are healthy. */
function healthOf(seen: InstanceView): Health | undefined {
  const members = membersOf(seen);
  if (seen.health === undefined || !members.every(isHealthy)) return undefined;
  const running = members.filter(({ isDone }) => !isDone);
  return {
    ...seen.health,
    routable: running.every(({ view }) => view.health?.routable === true),
    probes: running.flatMap(({ sidecar, view }) =>
      (view.health?.probes ?? []).map((probe) =>
        sidecar && probe.output ? { ...probe, output: `sidecar ${sidecar.name}: ${probe.output}` } : probe,
      ),
    ),
  };
}
