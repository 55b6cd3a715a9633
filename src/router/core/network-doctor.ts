/** The doctor's service networking checks, based on the results of kernel/network-probe.ts. */

import { asked, type Check, check, type Found } from '../../api/status/doctor-shapes.ts';
import { isIpv4 } from '../../model/ip.ts';
import { ipv4Overlaps, ipv4Range } from '../../model/ipv4-range.ts';
import { nameServers } from './names.ts';

/** An nftables base chain. */
export interface Chain {
  readonly family: string;
  readonly table: string;
  readonly name: string;
}

export interface NetworkProbe {
  readonly range: string;
  /** Programs that are not installed. */
  readonly missing: Found<readonly string[]>;
  readonly foreignRoutes: Found<readonly string[]>;
  /** Whether the rules of Skep are in the kernel. */
  readonly hasRules: Found<boolean>;
  /** Whether the routing rules exist that shield containers from other machines if the nftables rules are flushed. */
  readonly hasRouting: Found<boolean>;
  /** This host's unresponsive name servers. */
  readonly silentNames: Found<readonly string[]>;
  /** Third-party chains with a drop policy, each with all the rules of its table. */
  readonly dropping: Found<readonly (Chain & { readonly rules: string })[]>;
  readonly sourceCheck: Found<{ readonly isOn: boolean; readonly minds: boolean }>;
  /** Whether the rules of Docker are in the kernel. */
  readonly hasDockerRules: Found<boolean>;
}

/** @param unbound why the kernel refuses the rules that bind containers to their addresses */
export function bindingChecks(unbound: string | undefined): Check[] {
  if (unbound === undefined) return [];
  const what = `the kernel cannot prevent address spoofing by containers, so the NET_RAW capability is dropped by default: ${unbound}`;
  const remedy = "use a kernel with CONFIG_NF_TABLES_BRIDGE, such as Debian's, then restart the agent";
  return [check('network.binding', 'warn', what, remedy)];
}

/** @param isOn whether service networking is active. If not, only its prerequisites are checked */
export function networkChecks(probe: NetworkProbe, isOn: boolean): Check[] {
  const before = [toolsCheck(probe), rangeCheck(probe)];
  if (!isOn) return before;
  return [
    ...before,
    rulesCheck(probe),
    namesCheck(probe),
    firewallCheck(probe),
    sourceCheck(probe),
    dockerCheck(probe),
  ];
}

const packages: Readonly<Record<string, string>> = {
  nft: 'nftables',
  ip: 'iproute2',
  dnsmasq: 'dnsmasq-base',
};

const toolsCheck = ({ missing }: NetworkProbe): Check =>
  asked('network.programs', missing, (names) =>
    names.length === 0
      ? check('network.programs', 'ok', 'all required tools are installed')
      : check(
          'network.programs',
          'bad',
          `service networking requires ${names.join(', ')}, which ${names.length === 1 ? 'is' : 'are'} not installed`,
          `apt-get install ${names.map((name) => packages[name] ?? name).join(' ')}`,
        ),
  );

const rangeCheck = ({ range, foreignRoutes }: NetworkProbe): Check =>
  asked('network.range', foreignRoutes, ([first]) =>
    check(
      'network.range',
      first === undefined ? 'ok' : 'bad',
      first === undefined
        ? range
        : `a network route on this host conflicts with the service IP range ${range}: ${first}`,
      'remove the conflicting route, or change the service IP range before creating any service with ports: skep settings serviceRange=10.66.0.0/16',
    ),
  );

function rulesCheck({ hasRules, hasRouting }: NetworkProbe): Check {
  const id = 'network.rules';
  const remedy =
    'systemctl restart skep-rules; journalctl -u skep -n 50   # the agent also reloads the rules automatically';
  const noRules = "Skep's firewall rules are missing, so services are unreachable from this host";
  const noRouting =
    "Skep's policy routing rule (ip rule 90 or 91) is missing, so flushing the firewall rules could expose containers to other machines";
  return asked(id, hasRules, (has) =>
    has
      ? asked(id, hasRouting, (isLocked) =>
          check(id, isLocked ? 'ok' : 'bad', isLocked ? 'loaded' : noRouting, remedy),
        )
      : check(id, 'bad', noRules, remedy),
  );
}

const namesCheck = ({ silentNames }: NetworkProbe): Check =>
  asked('network.resolvers', silentNames, (silent) => {
    if (silent.length === 0) return check('network.resolvers', 'ok', 'both DNS servers are responding');
    const which =
      silent.length === 1
        ? `DNS server ${silent[0]} is not responding, but the host's second DNS server is`
        : 'no DNS server is responding, so containers cannot resolve names';
    const remedy = 'systemctl restart skep-dns@1 skep-dns@2; journalctl -u skep-dns@1 -u skep-dns@2 -n 50';
    return check('network.resolvers', silent.length === 1 ? 'warn' : 'bad', which, remedy);
  });

/** Checks for chains that drop service traffic, since rules in another table cannot override a drop. */
const firewallCheck = ({ dropping, range }: NetworkProbe): Check =>
  asked('network.firewall', dropping, (chains) => {
    const closed = chains.find(({ rules }) => !letsServicesPass(rules, range));
    if (closed === undefined) return check('network.firewall', 'ok', 'allows service traffic');
    const { family, table, name } = closed;
    return check(
      'network.firewall',
      'bad',
      `nftables chain ${name} in table ${family} ${table} drops connections to services`,
      `nft insert rule ${family} ${table} ${name} ct mark and 0x1000 == 0x1000 accept   # to persist, add it to /etc/nftables.conf`,
    );
  });

/** True if a rule accepts Skep's connection mark or the name server addresses. */
export function letsServicesPass(rules: string, range: string): boolean {
  const servers = nameServers(range).map(ipv4Range);
  const isOurs = (text: string): boolean => {
    const [address = ''] = text.split('/');
    return isIpv4(address) && servers.every((server) => ipv4Overlaps(ipv4Range(text), server));
  };
  return rules
    .split('\n')
    .filter((line) => /\baccept\b/.test(line))
    .some(
      (line) => /\bmark\b.*\b0x0*1000\b/.test(line) || (line.match(/[\d.]+(?:\/\d+)?/g) ?? []).some(isOurs),
    );
}

const sourceCheck = ({ sourceCheck: fact }: NetworkProbe): Check =>
  asked('network.source-check', fact, ({ isOn, minds }) =>
    check(
      'network.source-check',
      isOn && !minds ? 'bad' : 'ok',
      isOn && !minds
        ? 'the kernel drops container traffic because rp_filter is on and src_valid_mark is off'
        : 'allows container traffic',
      'sysctl -w net.ipv4.conf.all.src_valid_mark=1   # to persist: echo net.ipv4.conf.all.src_valid_mark=1 > /etc/sysctl.d/61-skep.conf',
    ),
  );

const dockerCheck = ({ hasDockerRules }: NetworkProbe): Check =>
  asked('network.docker', hasDockerRules, (has) =>
    check(
      'network.docker',
      has ? 'ok' : 'bad',
      has
        ? 'firewall rules are present'
        : "Docker's firewall rules were removed, so it cannot create networks and its published ports are unreachable",
      'systemctl restart docker   # stops containers unless live-restore is enabled',
    ),
  );
