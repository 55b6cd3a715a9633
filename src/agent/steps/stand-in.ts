/** A sleeping container with a task's DNS settings and network rules, used to send requests on its behalf. */
import { randomName } from '../../base/core/rng.ts';
import type { Task } from '../../model/task.ts';
import type { CellParts } from '../cell-parts.ts';
import { taskSpec } from '../core/container-spec.ts';
import { type SendHttp, type StepTools, standInOwner } from './ports.ts';

/** Lets the container exit on its own if the agent dies. The router holds its address for longer than this. */
const lifeSeconds = 120;

const program = { args: [], env: [], ports: [], dir: '/', user: '65534:65534', privileged: false };
const limits = { memoryMb: 32, diskMb: 0, cpuWeight: 100, cpuMilli: 0, maxPids: 64 };

interface Options {
  readonly cell: CellParts;
  readonly tools: StepTools;
  readonly task: Task;
  readonly signal: AbortSignal;
}

export async function runWithStandIn<T>(
  { cell, tools, task, signal }: Options,
  use: (send: SendHttp) => Promise<T>,
): Promise<T> {
  const { runtime, network } = cell;
  const owner = standInOwner(cell.owner());
  for (const left of await runtime.list({ ...owner, signal }))
    if (left.state === 'exited') await runtime.remove(left.id, { signal });
  const { identity, hostAddress, options = {} } = taskSpec(cell.owner(), task, randomName(cell.rng));
  const { networkMode, extraHosts, dns, dnsSearch, dnsOptions } = options;
  const spec = tools.asSleeper(
    {
      identity: { ...identity, ...owner },
      // Use an empty image, since the task may have failed because its own image is missing.
      image: await tools.emptyImage(signal),
      hostAddress,
      ...program,
      ...limits,
      options: { networkMode, extraHosts, dns, dnsSearch, dnsOptions, capDrop: ['ALL'], readOnly: true },
    },
    lifeSeconds,
  );
  let id: string | undefined;
  try {
    // An engine may still create a container after the call was cancelled.
    id = await network.create(spec, task, signal, (placed) =>
      runtime.create(placed, { signal: cell.signal }),
    );
    await runtime.start(id, { signal });
    return await use(tools.http(id));
  } finally {
    if (id !== undefined) await runtime.remove(id, { signal: new AbortController().signal });
    network.forget(identity.instanceGuid);
  }
}
