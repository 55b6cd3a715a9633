/** Finds the memory and ports that Docker Swarm uses on this host. Makes no extra calls on a host without Swarm. */
import { withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { type SwarmPort, steadyMb } from '../core/swarm.ts';
import type { Runtime } from '../runtime.ts';
import type { Engine } from './engine.ts';
import { type EngineInfo, readEngineInfo } from './engine-info.ts';

const serviceLabel = 'com.docker.swarm.service.name';
const taskLabel = 'com.docker.swarm.task.id';
/** Shorter than the callers' timeouts, so a slow Swarm does not make the engine or the cell look dead. */
const memoryDeadlineMs = 4_000;
const portsDeadlineMs = 2_000;
const taskDeadlineMs = 1_000;
const measureEveryMs = 60_000;

interface Listed {
  readonly Id: string;
  readonly Labels: Readonly<Record<string, string | undefined>>;
  readonly Ports?: readonly { readonly PublicPort?: number; readonly Type: string }[] | null;
}

interface Share {
  readonly bytes: number;
  /** When usage was measured. Omitted for a reservation or limit, which does not change. */
  readonly at?: number;
}

type Get = <T>(path: string, deadlineMs?: number) => Promise<T>;

export function besideSwarm(engine: Engine): Required<Pick<Runtime, 'info' | 'swarmPorts'>> {
  const { clock, log } = engine;
  const shares = new Map<string, Share>();
  let role: EngineInfo['swarmRole'];
  let memoryMb = 0;

  /** Keeps partial results after a failure, so the next check continues from there. */
  async function look(deadlineMs: number, outer: AbortSignal, work: (get: Get) => Promise<void>) {
    const late = () =>
      new SkepError('Timeout', `Docker did not report its Swarm status within ${deadlineMs} ms`);
    await withDeadline(clock, deadlineMs, outer, late, (signal) =>
      work((path, ms) => engine.getJson({ what: 'get the Swarm status', signal, deadlineMs: ms }, path)),
    ).catch((error: unknown) => {
      outer.throwIfAborted();
      log.warn('engine.swarm_unknown', { reason: messageOf(error) });
    });
  }

  async function measure(get: Get): Promise<void> {
    const tasks = await tasksOf(get);
    for (const id of shares.keys()) if (!tasks.some(({ Id }) => Id === id)) shares.delete(id);
    for (const task of tasks.filter(({ Id }) => !shares.has(Id))) {
      const bytes = await promisedTo(task, role === 'manager', get);
      shares.set(task.Id, bytes > 0 ? { bytes } : { bytes, at: -measureEveryMs });
    }
    const due = [...shares].filter(
      ([, { at }]) => at !== undefined && clock.monotonic() - at >= measureEveryMs,
    );
    for (const [id] of due.sort(([, a], [, b]) => (a.at ?? 0) - (b.at ?? 0)))
      shares.set(id, { bytes: await usedBy(id, get), at: clock.monotonic() });
  }

  return {
    async info({ signal }) {
      const info = await readEngineInfo(engine, signal);
      role = info.swarmRole;
      if (role === undefined) return info;
      await look(memoryDeadlineMs, signal, measure);
      const bytes = [...shares.values()].reduce((sum, share) => sum + share.bytes, 0);
      memoryMb = steadyMb(bytes, memoryMb);
      return { ...info, swarm: { memoryMb } };
    },
    async swarmPorts({ signal }) {
      const ports: SwarmPort[] = [];
      if (role === undefined) return ports;
      await look(portsDeadlineMs, signal, async (get) => {
        ports.push(...(await tasksOf(get)).flatMap(hostPortsOf));
        ports.push(...(await (role === 'manager' ? ingressOfManager : ingressOfWorker)(get)));
      });
      return ports;
    },
  };
}

const tasksOf = (get: Get): Promise<Listed[]> =>
  get(`/containers/json?filters=${encodeURIComponent(JSON.stringify({ label: [taskLabel] }))}`);

/**
 * Returns a task's memory reservation or limit, or 0 if it has neither. Only managers with quorum know Swarm's
 * reservations.
 */
async function promisedTo({ Id, Labels }: Listed, isManager: boolean, get: Get): Promise<number> {
  type Task = { Spec?: { Resources?: { Reservations?: { MemoryBytes?: number } } } };
  type Inspected = { HostConfig: { Memory?: number; MemoryReservation?: number } };
  const path = `/tasks/${encodeURIComponent(Labels[taskLabel] ?? '')}`;
  const task = isManager ? await get<Task>(path, taskDeadlineMs).catch(() => undefined) : undefined;
  const { Memory, MemoryReservation } = (await get<Inspected>(`/containers/${Id}/json`)).HostConfig;
  return task?.Spec?.Resources?.Reservations?.MemoryBytes || MemoryReservation || Memory || 0;
}

/** Returns memory usage without reclaimable cache, as `docker stats` does. */
async function usedBy(id: string, get: Get): Promise<number> {
  type Stats = { memory_stats?: { usage?: number; stats?: Record<string, number | undefined> } };
  const answer = await get<Stats>(`/containers/${id}/stats?stream=false&one-shot=true`);
  const { usage = 0, stats = {} } = answer.memory_stats ?? {};
  return Math.max(0, usage - (stats['total_inactive_file'] ?? stats['inactive_file'] ?? 0));
}

const hostPortsOf = ({ Ports, Labels }: Listed): SwarmPort[] =>
  (Ports ?? []).flatMap(({ PublicPort: port, Type: protocol }) =>
    port ? { port, protocol, service: Labels[serviceLabel] ?? '' } : [],
  );

async function ingressOfManager(get: Get): Promise<SwarmPort[]> {
  type Port = { PublishedPort?: number; Protocol?: string; PublishMode?: string };
  type Service = { Spec: { Name: string }; Endpoint?: { Ports?: Port[] } };
  return (await get<Service[]>('/services')).flatMap(({ Spec, Endpoint }) =>
    (Endpoint?.Ports ?? []).flatMap(({ PublishedPort: port, Protocol: protocol = 'tcp', PublishMode }) =>
      port && PublishMode !== 'host' ? { port, protocol, service: Spec.Name } : [],
    ),
  );
}

/** A worker cannot list services. Its ingress network lists them with their ports, but without protocols. */
async function ingressOfWorker(get: Get): Promise<SwarmPort[]> {
  const ingress = (await get<{ Id: string; Ingress?: boolean }[]>('/networks')).find((one) => one.Ingress);
  if (ingress === undefined) return [];
  type Verbose = { Services?: Record<string, { Ports?: string[] | null }> | null };
  const { Services } = await get<Verbose>(`/networks/${ingress.Id}?verbose=true`);
  return Object.entries(Services ?? {}).flatMap(([service, { Ports }]) =>
    (Ports ?? []).flatMap((text) => {
      const port = Number(/Publish: (\d+)/.exec(text)?.[1]);
      return port > 0 ? { port, protocol: 'tcp', service } : [];
    }),
  );
}
