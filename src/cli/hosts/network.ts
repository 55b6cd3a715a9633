/** Checks connectivity between hosts before `skep host add` shows its plan. Changes nothing. */
import { connect } from 'node:net';
import { type Clock } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { defaultMeshRange } from '../../model/mesh.ts';
import type { Cli } from '../session/cli.ts';
import type { AddPlan, Seen } from './core/plan.ts';
import {
  type Heard,
  hasArrived,
  innerTriesOf,
  isClosed,
  memberPeer,
  type Peer,
  plannedPeer,
  resultOf,
  type Tried,
  triesOf,
} from './core/ports.ts';
import { closedLines, type Network, providerLines } from './core/ports-prose.ts';
import type { Visits } from './members.ts';
import { type Round, tryPorts } from './try-ports.ts';

const dialDeadlineMs = 3_000;
const reportDeadlineMs = 2_000;

type HostPort = Network['closedHere'][number];

/** Whether all hosts can reach each other at their internal addresses. */
export async function shareNetwork(cli: Cli, visits: Visits, hosts: readonly Seen[]): Promise<boolean> {
  const peers = hosts.map((host) => ({
    ...memberPeer(host, false),
    address: host.facts.addresses[0],
  }));
  if (new Set(peers.map(({ address }) => address)).size < Math.max(2, peers.length)) return false;
  const tries = innerTriesOf(peers);
  const pairsOf = (some: typeof tries): number =>
    new Set(some.map(({ from, to }) => `${from.destination} ${to.destination}`)).size;
  const isSettled = (heard: Heard): boolean =>
    pairsOf(tries.filter((one, id) => hasArrived(one, id, heard))) === pairsOf(tries);
  return isSettled(await tryPorts(cli, visits, peers, { tries, isSettled }));
}

/** Existing cluster hosts that are not named on the command line. */
export interface Present {
  readonly reached: readonly { readonly host: Seen; readonly isServer: boolean }[];
  readonly absent: readonly string[];
}

export async function lookAtNetwork(
  cli: Cli,
  visits: Visits,
  plan: AddPlan,
  { reached, absent }: Present,
): Promise<Network> {
  const peers = [
    ...reached.map(({ host, isServer }) => memberPeer(host, isServer)),
    ...plan.hosts.map((host) => plannedPeer(host, plan.opensFirewalls)),
  ];
  const ranges = [...peers.map(({ facts }) => facts.meshRange), plan.meshRange, defaultMeshRange];
  const range = plan.hasMesh ? ranges.find(Boolean) : undefined;
  const closedHere: HostPort[] = [];
  if (!peers.some(({ isArriving }) => isArriving)) return { peers, range, tried: [], absent, closedHere };
  const more = ({ isArriving, isServer, dialled, address, outer, facts }: Peer): number[] =>
    isArriving && isServer && dialled !== undefined
      ? [...(dialled === address || dialled === outer ? [facts.ports.api] : []), 80, 443]
      : [];
  const meanwhile = async (heard: Heard): Promise<void> => {
    const listening = peers.filter((host) => heard.get(host)?.has('ready'));
    const all = listening.flatMap((host) => more(host).map((port) => ({ host, port })));
    const isOpen = await Promise.all(all.map(({ host, port }) => answers(host.dialled ?? '', port)));
    const refused = all.filter((_one, at) => !isOpen[at]);
    closedHere.splice(0, Infinity, ...(await confirmClosed(refused, heard, cli.io.clock, cli.signal)));
  };
  const tried = await tryAll(cli, visits, { peers, range }, false, { more, meanwhile });
  return { peers, range, tried, absent, closedHere };
}

/** Skep opens route ports in a host's own firewall later, so they are closed only if no packet reaches the host. */
export async function confirmClosed(
  refused: readonly HostPort[],
  heard: Heard,
  clock: Clock,
  signal: AbortSignal,
): Promise<HostPort[]> {
  const mayOpen = ({ host, port }: HostPort): boolean => host.getsRules && port !== host.facts.ports.api;
  const willOpen = (one: HostPort): boolean =>
    mayOpen(one) && [...(heard.get(one.host) ?? [])].some((line) => line.startsWith(`syn ${one.port} `));
  const closed = () => refused.filter((one) => !willOpen(one));

  // firewalld refuses the connection before the host has reported the packet.
  const endsAt = clock.monotonic() + reportDeadlineMs;
  while (closed().some(mayOpen) && clock.monotonic() < endsAt) await clock.sleep(100, signal);
  return closed();
}

/** @param hasRules see `isClosed` */
export async function tryAll(
  cli: Cli,
  visits: Visits,
  { peers, range }: Pick<Network, 'peers' | 'range'>,
  hasRules: boolean,
  fromHere: Pick<Round, 'more' | 'meanwhile'> = {},
): Promise<Tried[]> {
  const tries = triesOf(peers, range !== undefined);
  const judged = (heard: Heard): Tried[] =>
    tries.map((one, id) => ({ ...one, result: resultOf(one, id, heard) }));
  const isSettled = (heard: Heard): boolean => !judged(heard).some((one) => isClosed(one, hasRules));
  return judged(await tryPorts(cli, visits, peers, { ...fromHere, tries, isSettled }));
}

export function answers(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: dialDeadlineMs });
    const end = (isOpen: boolean) => (): void => {
      socket.destroy();
      resolve(isOpen);
    };
    socket.once('connect', end(true)).once('timeout', end(false)).once('error', end(false));
  });
}

export const obstaclesIn = (tried: readonly Tried[], hasRules: boolean): Tried[] =>
  tried.filter((one) => one.loss === undefined && isClosed(one, hasRules));

/** Prints the closed ports, and returns the error that ends the command. */
export function closedPortsError(cli: Cli, network: Network, obstacles: readonly Tried[]): SkepError {
  const isOnlyOwn = obstacles.every(({ result, to }) => result === 'filtered' && to.getsRules);
  for (const line of [...closedLines(obstacles), ...(isOnlyOwn ? [] : providerLines(network))])
    cli.warn(line);
  const isGuessed = obstacles.some(({ to }) => to.outer !== undefined && to.address === to.outer);
  const ways = [
    'open the ports and run the command again',
    `specify another address with --address HOST=IP${isGuessed ? ', or HOST=none for a host behind NAT' : ''}`,
    'or add --anyway',
  ];
  return new SkepError(
    'InvalidStateTransition',
    'required ports between the hosts are blocked, so nothing was changed',
    {
      hint: ways.join('; '),
    },
  );
}
