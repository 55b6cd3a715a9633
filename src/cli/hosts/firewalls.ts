/** Opens the firewalls between hosts before `skep host add` joins them. Their agents maintain the rules afterwards. */
import { firewallWords } from '../../model/firewall.ts';
import type { Cli } from '../session/cli.ts';
import { needsOf, type Peer } from './core/ports.ts';
import type { Network } from './core/ports-prose.ts';
import { firewallScript } from './core/scripts.ts';
import { patiently } from './install.ts';
import type { Visits } from './members.ts';
import { closedPortsError, obstaclesIn, tryAll } from './network.ts';
import { firewallScriptOf } from './release.ts';
import { forHosts, printRefusals, type Survey, stopAt } from './survey.ts';

const deadlineMs = 10 * 60_000;

/**
 * Adds the rules and probes the ports again.
 * @throws SkepError after rolling back the rules
 */
export async function openFirewalls(cli: Cli, visits: Visits, survey: Survey): Promise<void> {
  const { network, plan } = survey;
  const hosts = network.peers.filter((host) => host.getsRules && newWords(host, network).length > 0);
  if (hosts.length === 0) return;
  cli.note(`Adding firewall rules on ${hosts.map(({ name }) => name).join(', ')}…`);
  try {
    stopAt(cli, await forHosts(cli, hosts, (host) => change(cli, visits, survey, host, 'admit')));
    const obstacles = obstaclesIn(await tryAll(cli, visits, network, true), true);
    if (obstacles.length > 0 && !plan.ignoresClosedPorts) throw closedPortsError(cli, network, obstacles);
  } catch (error) {
    if (!cli.signal.aborted) await closeFirewalls(cli, visits, survey, hosts);
    throw error;
  }
}

/** Removes the new rules from these hosts, except rules that an agent now manages. */
export async function closeFirewalls(
  cli: Cli,
  visits: Visits,
  survey: Survey,
  hosts: readonly Peer[],
): Promise<void> {
  const opened = hosts.filter(({ getsRules }) => getsRules);
  const failures = await forHosts(cli, opened, (host) => change(cli, visits, survey, host, 'dismiss'));
  if (failures.length > 0) cli.warn('Some of the new firewall rules could not be removed:');
  printRefusals(cli, failures);
}

/** Returns the firewall arguments to add. An existing member already has rules for the other members. */
function newWords(host: Peer, { peers, range }: Network): string[] {
  const members = peers.filter(({ isArriving }) => !isArriving);
  const old = host.isArriving ? [] : firewallWords(needsOf(host, members, range));
  return firewallWords(needsOf(host, peers, range)).filter((word) => !old.includes(word));
}

async function change(
  cli: Cli,
  visits: Visits,
  { network, program }: Survey,
  host: Peer,
  verb: 'admit' | 'dismiss',
): Promise<void> {
  const { remote } = await visits.visit(host.destination);
  const input = host.facts.cluster === '' && program !== undefined ? firewallScriptOf(program) : undefined;
  const script = firewallScript([verb, ...newWords(host, network)]);
  await patiently(cli, cli.note, () => remote.must(script, { input: input ?? '', deadlineMs }));
}
