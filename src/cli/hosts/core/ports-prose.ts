/** Formats the port and firewall messages of `skep host add`. */

import { plural, someOf } from '../../../base/core/text.ts';
import { anywhere, firewallRules, portRanges, sourcesOf } from '../../../model/firewall.ts';
import { alivePort, chosenPorts, copyPort, isChosen, mirrorPort } from '../../../model/reserved-ports.ts';
import { renderTable } from '../../core/table.ts';
import { isClosed, needsOf, type Peer, type Tried } from './ports.ts';

/** The state of the hosts and their ports before the plan is applied. */
export interface Network {
  readonly peers: readonly Peer[];
  /** The mesh IP range, or undefined without a mesh. */
  readonly range: string | undefined;
  readonly tried: readonly Tried[];
  /** Cluster hosts that did not take part in the port test. */
  readonly absent: readonly string[];
  /** Ports that this machine cannot reach. */
  readonly closedHere: readonly { readonly host: Peer; readonly port: number }[];
}

const listOf = (items: readonly string[]): string => [...new Set(items)].join(', ');
const namesOf = (peers: readonly Peer[]): string => someOf([...new Set(peers.map(({ name }) => name))], 8);
const chosen = `${chosenPorts.from}-${chosenPorts.to}`;
/** A few sample ports represent the whole container port range. */
const portOf = ({ protocol, port, outerPort = port, isForwarded }: Tried): string =>
  `${isForwarded && isChosen(port) ? chosen : outerPort}/${protocol}`;

function groups<T>(items: readonly T[], keyOf: (item: T) => string): [T, ...T[]][] {
  return [...Map.groupBy(items, keyOf).values()] as [T, ...T[]][];
}

/** Groups a host's ports into one line if they are unreachable from the same hosts for the same reason. */
export function closedLines(closed: readonly Tried[]): string[] {
  const kindOf = ({ to, result, loss }: Tried): string => `${to.name} ${result} ${loss}`;
  const ports = groups(closed, (one) => `${kindOf(one)} ${portOf(one)}`).map((group) => ({
    one: group[0],
    senders: namesOf(group.map(({ from }) => from)),
  }));
  return groups(ports, ({ one, senders }) => `${kindOf(one)} ${senders}`).map((group) => {
    const [{ one, senders }] = group;
    const { to, address, result, loss } = one;
    const why =
      result === 'blocked'
        ? 'no packets arrive'
        : `packets arrive, but are blocked by ${to.facts.firewall ?? 'a firewall'} on ${to.name}`;
    const what = `${listOf(group.map((port) => portOf(port.one)))} on ${to.name} (${address})`;
    return `${senders} cannot reach ${what}: ${why}${loss === undefined ? '' : `, so ${loss}`}`;
  });
}

const table = (titles: readonly string[], rows: readonly (readonly string[])[]): string[] =>
  renderTable(
    titles.map((title, at) => ({ title, cell: (row: readonly string[]) => row[at] ?? '' })),
    rows,
    { headers: true, wide: false },
  ).map((line) => `  ${line}`);

const sourceText = (from: string): string => (from === anywhere ? 'anywhere' : from);

/** Lists the firewall rules added by this run and, later, by routes. */
function ruleLines({ peers, range }: Network): string[] {
  const before = peers.filter(({ isArriving }) => !isArriving);
  const rows = peers
    .filter(({ getsRules }) => getsRules)
    .flatMap((host) => {
      const old = JSON.stringify(host.isArriving ? [] : firewallRules(needsOf(host, before, range)));
      const rules = firewallRules(needsOf(host, peers, range)).filter(
        (rule) => !old.includes(JSON.stringify(rule)),
      );
      const bySource = groups(rules, ({ from }) => from).map((group) => ({
        ports: listOf(group.map(({ ports, protocol }) => `${ports}/${protocol}`)),
        from: group[0].from === range ? `${range} (the mesh)` : sourceText(group[0].from),
      }));
      const own = groups(bySource, ({ ports, from }) => `${ports} ${from.includes('/')}`).map((group) => [
        group[0].ports,
        listOf(group.map(({ from }) => from)),
      ]);
      const routes = host.isArriving ? [['route ports, such as 80 and 443', 'anywhere']] : [];
      return [...own, ...routes].map((row) => [host.name, host.facts.firewall ?? '', ...row]);
    });
  if (rows.length === 0) return [];
  const way = peers.some((host) => host.getsRules && host.facts.cluster === '')
    ? ' (skip with --no-firewall)'
    : '';
  return [
    `Skep will add these firewall rules${way} and update them as hosts and routes change:`,
    ...table(['HOST', 'FIREWALL', 'ALLOWS', 'FROM'], rows),
  ];
}

const ofCluster = 'cluster hosts';

/** Lists the ports to allow in firewalls that Skep does not manage. */
export function providerLines({ peers, range, absent }: Network): string[] {
  const addresses = peers.map(({ address }) => address);
  const rowsOf = ({ facts: { ports }, address }: Peer): string[][] => {
    const sources = range === undefined ? addresses : sourcesOf(addresses, address);
    const from = sources.includes(anywhere) ? 'anywhere' : ofCluster;
    if (sources.length === 0 || peers.length + absent.length === 1) return [];
    if (range !== undefined)
      return [
        [`${ports.mesh}/udp`, from, 'the mesh'],
        [`${ports.api}/tcp`, from, 'the API'],
      ];
    const own = portRanges([ports.api, ports.etcdClient, ports.etcdPeer]).map((some) => `${some}/tcp`);
    return [
      [listOf(own), from, 'the API and etcd'],
      [`${copyPort}/tcp`, from, 'volume transfers'],
      [`${mirrorPort}/tcp`, from, 'PostgreSQL mirrors'],
      [`${alivePort}/tcp`, from, 'failure detection'],
      [`${chosen}/tcp, ${chosen}/udp`, from, 'services'],
    ];
  };
  const routes = ['80/tcp, 443/tcp', 'anywhere', 'routes'];
  const all = peers.flatMap((host) =>
    [...rowsOf(host), ...(host.isServer ? [routes] : [])].map((row) => ({ host, row })),
  );
  const rows = groups(all, ({ row }) => row.join()).map((group) => {
    const [ports = '', ...rest] = group[0].row;
    const isAll = group.length === peers.length && peers.length > 3;
    return [ports, isAll ? 'all hosts' : listOf(group.map(({ host }) => host.name)), ...rest];
  });
  const more = absent.length === 0 ? '' : `, and ${absent.length} more: see 'skep hosts'`;
  const hosts = `Cluster hosts: ${listOf(addresses.flatMap((one) => one ?? []))}${more}.`;
  return [
    "Your provider's firewall must allow SSH and these ports:",
    ...table(['PORTS', 'ON', 'FROM', 'FOR'], rows),
    ...(rows.some((row) => row.includes(ofCluster)) ? [`  ${hosts}`] : []),
  ];
}

function triedLine({ tried }: Network): string[] {
  const made = tried.filter(({ result }) => result !== 'untried');
  if (made.length === 0 || made.some((one) => isClosed(one, false))) return [];
  const hosts = plural(new Set(made.flatMap(({ from, to }) => [from, to])).size, 'host');
  const waiting = made.filter(({ to }) => to.getsRules).map(({ to }) => to);
  const again =
    waiting.length === 0 ? '' : ` Ports on ${namesOf(waiting)} will be retested after the rules are added.`;
  return [`Ports between ${hosts}: ok, test packets were received on ${listOf(made.map(portOf))}.${again}`];
}

function hereLines({ closedHere }: Network): string[] {
  const lineOf = (isApi: boolean, loss: string): string[] => {
    const some = closedHere.filter(({ host, port }) => (port === host.facts.ports.api) === isApi);
    const hosts = groups(some, ({ host }) => host.name).map((group) => ({
      host: group[0].host,
      ports: listOf(group.map(({ port }) => `${port}/tcp`)),
    }));
    return groups(hosts, ({ ports }) => ports).map(
      (group) =>
        `This machine cannot reach ${group[0].ports} on ${namesOf(group.map(({ host }) => host))}. ${loss}`,
    );
  };
  return [
    ...lineOf(true, 'Commands can be tunnelled over SSH instead.'),
    ...lineOf(false, 'Clients need these ports to reach your routes.'),
  ];
}

export function networkLines(network: Network): string[] {
  const { peers, tried, absent, range } = network;
  if (!peers.some(({ isArriving }) => isArriving)) return [];
  const closed = tried.filter((one) => isClosed(one, false));
  const untried = tried.filter(({ result }) => result === 'untried');
  const alone = peers.filter((host) => host.isArriving && host.facts.firewall && !host.getsRules);
  const here = hereLines(network);
  const notes = [
    ...triedLine(network),
    untried.length > 0 &&
      `Warning: some ports on ${namesOf(untried.map(({ to }) => to))} were not tested. The test requires perl on both hosts and permission for root to capture packets.`,
    absent.length > 0 && `Ports not tested on: ${someOf(absent, 5)}. Run 'skep doctor' afterwards.`,
    ...here,
    alone.length > 0 &&
      `Skep will not modify the firewall on ${namesOf(alone)}. Open the ports listed below manually.`,
  ];
  const isRented = range !== undefined || peers.some(({ outer }) => outer !== undefined);
  const hasDoubt = closed.length + untried.length + alone.length + here.length > 0;
  return [
    ...ruleLines(network),
    ...closedLines(closed).map((line) => `Warning: ${line}.`),
    ...notes.filter((note) => note !== false),
    ...(isRented || hasDoubt ? providerLines(network) : []),
  ];
}
