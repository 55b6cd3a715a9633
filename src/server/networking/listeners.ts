/** Checks that ports are free on every host before they are published. */

import type { WantedPort } from '../../api/networking/listener-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import type { CellId } from '../../model/ids.ts';
import type { PublishedPort } from '../../model/service.ts';
import { type Asking, askCells, toEach } from '../ask-cell.ts';

const deadlineMs = 3_000;
const namedMax = 3;
const portsAtOnce = 64;

interface Listener {
  readonly cellId: CellId;
  readonly port: number;
  readonly program: string;
}

/**
 * Throws `ResourceExists` if a process listens on one of the ports. Unresponsive cells only produce a note, because
 * each host reports a port conflict later anyway.
 */
export async function refuseListeners(
  asking: Asking,
  cells: Iterable<CellId>,
  publish: readonly Omit<PublishedPort, 'containerPort'>[],
  signal: AbortSignal,
  {
    refusal = notPublished,
    except,
    onlySwarm = false,
    isIpv4Only = false,
  }: {
    readonly refusal?: typeof notPublished;
    readonly except?: string | undefined;
    readonly onlySwarm?: boolean;
    /** Warn about hosts with IPv6, where Docker would publish the port on both protocols. */
    readonly isIpv4Only?: boolean;
  } = {},
): Promise<string[]> {
  if (publish.length === 0) return [];
  const ports = publish.map(({ hostPort: port, protocol, hostOnly }) => ({
    port,
    protocol,
    ...(hostOnly === undefined ? {} : { hostOnly }),
  }));
  const taken: Listener[] = [];
  const silent: CellId[] = [];
  const withIpv6 = new Set<CellId>();
  let asked = [...cells];
  for (let at = 0; at < ports.length; at += portsAtOnce) {
    const questions = toEach(asked, { ports: ports.slice(at, at + portsAtOnce) });
    const replies = await askCells(asking, 'listeners', questions, signal, deadlineMs);
    for (const { cellId, answer } of replies.answers) {
      if (answer.hasIpv6) withIpv6.add(cellId);
      for (const { port, program, isSwarm } of answer.taken)
        if (isSwarm || !(onlySwarm || program.split(' ')[0] === except))
          taken.push({ cellId, port, program });
    }
    silent.push(...replies.silent.map(({ cellId }) => cellId));
    asked = replies.answers.map(({ cellId }) => cellId);
  }
  if (taken.length > 0) throw takenError(taken, refusal);

  const notes = isIpv4Only ? ipv6Notes(ports, [...withIpv6]) : [];
  if (silent.length === 0) return notes;
  const which = ports.map(({ port }) => port).join(', ');
  return [...notes, `could not check whether port ${which} is in use on ${namesText(silent)}`];
}

function ipv6Notes(ports: readonly WantedPort[], hosts: readonly CellId[]): string[] {
  const external = ports.filter(({ hostOnly }) => !hostOnly).map(({ port }) => `${port}`);
  if (external.length === 0 || hosts.length === 0) return [];
  return [
    `published ports are IPv4 only, so port ${namesText(external)} is not reachable over IPv6 on ${namesText(hosts)}. For IPv6, use a route instead: skep route add --help`,
  ];
}

function takenError(taken: readonly Listener[], refusal: typeof notPublished): SkepError {
  const [first] = taken.toSorted((a, b) => a.port - b.port);
  const port = first?.port ?? 0;
  const places = taken
    .filter((one) => one.port === port)
    .map(({ cellId, program }) => `${program || 'a program'} on ${cellId}`);
  return refusal(port, namesText(places));
}

function notPublished(port: number, who: string): SkepError {
  return new SkepError('ResourceExists', `cannot publish port ${port}: already in use by ${who}`, {
    field: 'service.publish',
    hint: who.includes('docker-proxy')
      ? 'stop the container that publishes it, or publish a different port. To migrate its Compose project: skep up --take-over -p PROJECT'
      : 'stop that process, or publish a different port',
  });
}

const namesText = (names: readonly string[]): string => someOf(names.toSorted(), namedMax);
