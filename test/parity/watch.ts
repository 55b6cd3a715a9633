/** Collects the probes' output directly from the engines, so that Compose and Skep are read the same way. */
import { setTimeout as sleep } from 'node:timers/promises';
import Docker from 'dockerode';
import type { Rig } from '../kit/rig.ts';
import { type Facts, probesOf } from './cases.ts';

/** Only guards against hangs. It is not a performance limit. */
const limitMs = 420_000;

export interface Side {
  readonly rig: Rig;
  readonly hosts: readonly string[];
  /** Stops a service at a probe's request. */
  stop(name: string, service: string): Promise<unknown>;
}

/** The facts of each case. A probe that does not finish lacks the fact `finished`. */
export async function watch(side: Side, cases: readonly string[]): Promise<Map<string, Facts>> {
  const engines = side.hosts.map(
    (host) => new Docker({ socketPath: `${side.rig.rootOf(host)}/run/docker.sock` }),
  );
  const facts = new Map<string, string>();
  const stopped = new Set<string>();
  const isOver = () => cases.flatMap(probesOf).every((probe) => facts.has(`${probe}, finished`));
  for (const end = performance.now() + limitMs; !isOver() && performance.now() < end; await sleep(1_000)) {
    const text = (await Promise.all(engines.map(outputOf))).join('\n');
    for (const [, fact = '', value = ''] of text.matchAll(/parity fact (.+?): (.*)/g))
      facts.set(fact, value.trimEnd());
    for (const [, probe] of text.matchAll(/parity done (\w+)/g)) facts.set(`${probe}, finished`, 'yes');
    for (const [line, name = '', service = ''] of text.matchAll(/parity stop (\w+) (\w+)/g))
      if (stopped.size < stopped.add(line).size) await side.stop(name, service);
  }
  const of = (name: string) =>
    [...facts].filter(([fact]) => probesOf(name).includes(fact.split(',')[0] ?? ''));
  return new Map(cases.map((name) => [name, Object.fromEntries(of(name))]));
}

async function outputOf(engine: Docker): Promise<string> {
  const probes = (await engine.listContainers()).filter(({ Command }) => Command.includes('/probes/'));
  // A container may have been removed since it was listed.
  const logs = probes.map(({ Id }) =>
    engine
      .getContainer(Id)
      .logs({ stdout: true })
      .catch(() => ''),
  );
  return (await Promise.all(logs)).join('\n');
}
