/** The kernel of this host, through nft, ip, bridge, conntrack and ss. */

import { createSocket } from 'node:dgram';
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { basename, join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import { writeDurably } from '../../base/durable.ts';
import type { Log } from '../../base/log.ts';
import { isPublicIp } from '../../model/ip.ts';
import { foreignRoutes } from '../core/foreign-routes.ts';
import { nameServers } from '../core/names.ts';
import { establishedFlows, type TcpFlow } from '../core/stranded.ts';
import type { Flows, Kernel } from '../kernel-port.ts';
import { hasDockerChains } from './network-probe.ts';
import { NftSession } from './nft-session.ts';
import { listenTo, type RunOptions, runTool } from './program.ts';
import {
  readClaims,
  readConnections,
  readDestinations,
  readListeners,
  readRoutes,
  readTries,
} from './read-tools.ts';
import { deletesRoutingRule, hasRoutingRules } from './routing-rules.ts';
import { StrandedClients } from './stranded-clients.ts';

export interface KernelOptions {
  /** Stores the rules for the next boot. */
  readonly folder: string;
  /** The path to packaging/network.sh. */
  readonly script: string;
  /**
   * The systemd unit file that runs the script at boot, since the agent's own unit cannot change kernel settings. If
   * undefined or not installed, this process runs the script.
   */
  readonly unit: string | undefined;
  readonly clock: Clock;
  readonly log: Log;
}

/** The mark of connections that the rules have translated. */
const ours = '0x1000/0x1000';

export function linuxKernel(options: KernelOptions): Kernel & { readonly stranded: StrandedClients } {
  const { folder, clock, log } = options;
  mkdirSync(folder, { recursive: true, mode: 0o755 });
  const session = new NftSession(clock);
  const stranded = new StrandedClients(clock, log);
  return {
    stranded,
    obstacle,
    foreignRoutes: async (range, run) =>
      foreignRoutes(
        range,
        readRoutes(await runTool('ip', ['-4', '-json', 'route', 'show', 'table', 'all'], run)),
      ),
    prepare: (range, run) => prepare(options, range, run),
    restoreFences: async (run) => void (await runTool('sh', [options.script, folder, 'fences'], run)),
    load: async (rules, run) => {
      if (session.takes(rules)) await session.change(rules);
      else await runTool('nft', ['-f', '-'], { ...run, input: rules });
    },
    refusal,
    hasRules,
    hasDockerLostRules: (run) => hasDockerLostRules(join(folder, 'docker-with-rules'), run),
    restartDockerIfSafe,
    claims: async (run) => {
      const all = readClaims(await runTool('nft', ['list', 'set', 'bridge', 'skep', 'claims'], run));
      const present = all.filter(({ port }) => existsSync(`/sys/class/net/${port}`));
      return { present, gone: all.filter((one) => !present.includes(one)) };
    },
    greet,
    watch: async ({ rules, links }, { signal }) => {
      const watching = { clock, log, signal };
      const linksOrRules = (text?: string): void => {
        links();
        if (text === undefined || deletesRoutingRule(text)) rules();
      };
      // nftables 1.1.3 rejects the `destroy` filter.
      const tables = (text?: string): void => {
        if (text === undefined || text.includes('delete')) rules();
      };
      await Promise.all([
        listenTo('nft', ['monitor', 'tables'], tables, watching),
        listenTo('ip', ['-oneline', 'monitor', 'link', 'rule'], linksOrRules, watching),
      ]);
      session.close();
    },
    save: (rules) => writeDurably(join(folder, 'rules.nft'), rules, { mode: 0o640 }),
    setUpBridges,
    forget: async (flows, run) => {
      for (const one of flows) stranded.add(await forgetFlows(one, run), run.signal);
    },
    connectionsTo: async (address, run) => {
      const wanted = ['-L', '-p', 'tcp', '--state', 'ESTABLISHED', '-r', address];
      return (await runTool('conntrack', wanted, run)).split('\n').filter((line) => line !== '').length;
    },
    connections: async (run) =>
      readConnections(await runTool('conntrack', ['-L', '-p', 'tcp', '--state', 'ESTABLISHED'], run)),
    arrivedTries: async (run) =>
      readTries(await runTool('nft', ['--numeric-protocol', 'list', 'set', 'ip', 'skep', 'tries'], run)),
    listeners: async (run) => readListeners(await runTool('ss', ['-Hltunp'], run)),
    hasPublicIpv6: () =>
      Object.values(networkInterfaces())
        .flat()
        .some((one) => one?.family === 'IPv6' && isPublicIp(one.address)),
  };
}

/** Probes with a no-op transaction, which needs the same privileges as a real one. */
async function obstacle(run: RunOptions): Promise<string | undefined> {
  try {
    await runTool('ip', ['-4', 'rule', 'show'], run);
    await runTool('nft', ['-f', '-'], {
      ...run,
      input: 'add table ip skep-probe\ndelete table ip skep-probe\n',
    });
    return undefined;
  } catch (error) {
    if (run.signal.aborted) throw error;
    return messageOf(error);
  }
}

/** Throws if nft itself cannot run, because that does not mean the kernel rejects the rules. */
async function refusal(rules: string, run: RunOptions): Promise<string | undefined> {
  const said = await runTool('sh', ['-c', 'nft --check -f - 2>&1 || [ $? = 1 ]'], {
    ...run,
    input: rules,
  });
  return /Error: (.*)/.exec(said)?.[1];
}

/** Sending to the discard port triggers an ARP request, and the ARP reply is all that is needed. */
const discardPort = 9;

async function greet(addresses: readonly string[]): Promise<void> {
  const socket = createSocket('udp4').on('error', () => undefined);
  await Promise.all(addresses.map((to) => new Promise((sent) => socket.send('', discardPort, to, sent))));
  socket.close();
}

/**
 * nft reads all rules before it lists one, so we flush an empty chain instead. iptables or its chain may be missing.
 * One shell runs all commands, because the agent needs up to 10 ms to start a program.
 */
const lookAtRules = `nft "$1" || exit
ip -4 rule show
iptables -w 5 -S INPUT
iptables -w 5 -S DOCKER-ISOLATION-STAGE-1
true`;

/**
 * Checks both the nftables table and the routing and iptables rules, which a firewall or network manager may flush
 * separately.
 */
async function hasRules(binds: boolean, run: RunOptions): Promise<boolean> {
  const tables = binds ? ['ip skep', 'bridge skep', 'inet skep-frames'] : ['ip skep'];
  const question = tables.map((table) => `flush chain ${table} loaded`).join('; ');
  let listed: string;
  try {
    listed = await runTool('sh', ['-c', lookAtRules, 'sh', question], run);
  } catch (error) {
    if (run.signal.aborted) throw error;
    return false;
  }
  if (!hasRoutingRules(listed)) return false;
  if (rulesOf('INPUT', listed)?.some((rule) => rule.includes(ours)) === false) return false;
  // Docker puts its own rules in front of ours, and they drop what ours would accept.
  const apart = rulesOf('DOCKER-ISOLATION-STAGE-1', listed);
  return apart === undefined || apart[0]?.includes(ours) === true;
}

/**
 * Podman, and Docker with `iptables: false`, never have these rules. A file therefore records which Docker run had
 * them, and survives agent restarts.
 */
async function hasDockerLostRules(notePath: string, run: RunOptions): Promise<boolean> {
  const start = statSync('/run/docker.pid', { throwIfNoEntry: false })?.mtimeMs.toString();
  if (start === undefined) return false;
  const hadRules = readOptional(notePath) === start;
  if (!(await hasDockerChains(run))) return hadRules;
  if (!hadRules) await writeDurably(notePath, start);
  return false;
}

async function restartDockerIfSafe(run: RunOptions): Promise<boolean> {
  if (!existsSync('/run/systemd/system')) return false;

  // Ask the running daemon, because daemon.json may have changed since it started.
  const query = ['--host=unix:///run/docker.sock', 'info', '--format={{.LiveRestoreEnabled}}'];
  if ((await runTool('docker', query, run)).trim() !== 'true') return false;

  await runTool('systemctl', ['try-restart', '--no-block', 'docker.service'], run);
  return true;
}

/** Returns undefined if the `iptables -S` output lacks the chain. */
function rulesOf(chain: string, listed: string): string[] | undefined {
  const lines = listed.split('\n').filter((line) => line.split(' ')[1] === chain);
  return lines.length === 0 ? undefined : lines.filter((line) => line.startsWith('-A '));
}

async function prepare(
  { folder, script, unit }: KernelOptions,
  range: string,
  run: RunOptions,
): Promise<void> {
  const line = `${[range, ...nameServers(range)].join(' ')}\n`;
  const path = join(folder, 'range');
  const before = readOptional(path);
  if (before !== undefined && before !== line) await runTool('sh', [script, folder, 'remove'], run);
  if (before !== line) await writeDurably(path, line, { mode: 0o640 });
  if (unit !== undefined && existsSync(unit)) await runTool('systemctl', ['restart', basename(unit)], run);
  else await runTool('sh', [script, folder], run);
}

async function setUpBridges(bridges: ReadonlySet<string>, run: RunOptions): Promise<void> {
  for (const bridge of bridges) {
    if (readOptional(`/sys/class/net/${bridge}/bridge/no_linklocal_learn`) !== '0\n') continue;
    // Link-local frames bypass the rules. If a bridge learned from them, it would send a neighbour's frames to the
    // spoofer's port, where the rules drop them. Older versions of ip lack this option.
    const words = ['link', 'set', bridge, 'type', 'bridge', 'no_linklocal_learn', '1'];
    await runTool('ip', words, run).catch(() => undefined);
  }
  for (const port of [...bridges].flatMap(portsWithoutHairpin)) {
    // The container may have ended meanwhile. The agent's service may only read /sys, so a program sets the mode.
    await runTool('bridge', ['link', 'set', 'dev', port, 'hairpin', 'on'], run).catch(() => undefined);
  }
}

/**
 * This runs several times for each container that starts or ends, so it reads /sys and starts no program. /sys must
 * belong to the agent's network namespace.
 */
function portsWithoutHairpin(bridge: string): string[] {
  const ports = `/sys/class/net/${bridge}/brif`;
  try {
    return readdirSync(ports).filter((port) => readOptional(join(ports, port, 'hairpin_mode')) === '0\n');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}

/** Returns the open connections to a host that has stopped responding. */
async function forgetFlows(flows: Flows, run: RunOptions): Promise<TcpFlow[]> {
  let deleted = '';
  for (const filter of flows.kind === 'early' ? await earlyFilters(flows.ports, run) : filtersOf(flows))
    deleted += await deleteFlows(filter, run);

  return flows.kind === 'host' ? establishedFlows(deleted) : [];
}

/** Returns the deleted entries. conntrack fails when there are none. */
export async function deleteFlows(filter: readonly string[], run: RunOptions): Promise<string> {
  return await runTool('conntrack', ['-D', ...filter], run).catch((error: unknown) => {
    if (run.signal.aborted || !messageOf(error).includes(' 0 flow entries')) throw error;
    return '';
  });
}

/** Matches only local destinations. Flows to the same ports on other machines still expect replies. */
async function earlyFilters(ports: readonly number[], run: RunOptions): Promise<string[][]> {
  const untouched = ['-p', 'udp', '-m', '0/0x1000'];
  const own = new Set(
    Object.values(networkInterfaces()).flatMap((all = []) => all.map((one) => one.address)),
  );
  return readDestinations(await runTool('conntrack', ['-L', ...untouched], run))
    .filter(({ address, port }) => own.has(address) && ports.includes(port))
    .map(({ address, port }) => [...untouched, '-d', address, '--orig-port-dst', String(port)]);
}

function filtersOf(flows: Exclude<Flows, { kind: 'early' }>): string[][] {
  if (flows.kind === 'container')
    return [
      ['-s', flows.address],
      ['-r', flows.address],
    ];
  if (flows.kind === 'host') return [['-r', flows.address, '-m', ours]];
  const { service, instance } = flows;
  const to = service.address === undefined ? [] : ['-d', service.address];
  const port = ['--orig-port-dst', String(service.port), '--reply-port-src', String(instance.port)];
  return [['-p', 'udp', ...to, '-r', instance.address, ...port]];
}

function readOptional(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return undefined;
  }
}
