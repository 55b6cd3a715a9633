/** Formats port test results for `skep doctor` and `skep why`. */
import type { TraceStep } from '../../../api/networking/service-shapes.ts';
import { type Check, check } from '../../../api/status/doctor-shapes.ts';
import { plural, someOf } from '../../../base/core/text.ts';
import type { NeededPort } from './needed-ports.ts';

export interface TriedPort extends NeededPort {
  /** Empty if a packet arrived. */
  readonly problem: string;
}

export interface Tries {
  readonly tried: readonly TriedPort[];
  /** Cells that did not respond, so their results are missing. */
  readonly silent: readonly { readonly cellId: string; readonly why: string }[];
}

const consequences: Readonly<Record<NeededPort['purpose'], string>> = {
  api: 'Every host must be able to reach every server',
  alive: 'The other hosts consider that host down and send no traffic to its instances',
  services: 'Connections to instances on that host fail',
  routes: 'Clients cannot reach routes on that host',
};

const namesOf = (hosts: Iterable<string>): string => someOf([...new Set(hosts)].sort(), 4);

/** One sentence for each closed port of a host. */
function closedPorts(tried: readonly TriedPort[]): { port: TriedPort; text: string; hint: string }[] {
  const closed = tried.filter(({ problem }) => problem !== '');
  return [...Map.groupBy(closed, ({ to, label }) => `${to} ${label}`).values()].flatMap((same) => {
    const [port] = same;
    if (port === undefined) return [];
    const { to, label, address, problem, purpose } = port;
    const from = namesOf(same.map((one) => one.from.cellId));
    const clients = purpose === 'routes' ? 'all clients' : "the cluster's hosts";
    const open = `open ${label} to ${clients} in the host and provider firewalls for ${to}`;
    return {
      port,
      text: `${from} cannot reach ${label} on ${to} (${address}): ${problem}`,
      hint: purpose === 'api' ? `check that the agent on ${to} is running, and ${open}` : open,
    };
  });
}

/** @param server the server that ran the test, with its API port */
export function portChecks({ tried, silent }: Tries, server: { name: string; port: number }): Check[] {
  const closed = closedPorts(tried).map(({ port, text, hint }) =>
    check(`ports.${port.purpose}`, 'bad', `${text}. ${consequences[port.purpose]}`, hint),
  );
  const unknown = silent.map(({ cellId, why }) =>
    check(
      'ports.api',
      'unknown',
      `could not test ports on ${cellId}: ${why}`,
      `check that ${cellId} can reach TCP port ${server.port} on ${server.name}, then log in to ${cellId} and run: skep doctor`,
    ),
  );
  const open = [...Map.groupBy(tried, ({ purpose }) => purpose)]
    .filter(([, some]) => some.every(({ problem }) => problem === ''))
    .map(([purpose, some]) => {
      const hosts = plural(new Set(some.map(({ to }) => to)).size, 'host');
      const labels = namesOf(some.map(({ label }) => label));
      return check(`ports.${purpose}`, 'ok', `${labels} reachable on ${hosts}`);
    });
  return [...open, ...closed, ...unknown];
}

export function portSteps({ tried, silent }: Tries): TraceStep[] {
  const open = tried.filter(({ problem }) => problem === '');
  return [
    ...[...Map.groupBy(open, ({ to }) => to)].map(([to, some]) => ({
      ok: true,
      text: `${namesOf(some.map(({ from }) => from.cellId))} can reach ${namesOf(some.map(({ label }) => label))} on ${to}`,
    })),
    ...closedPorts(tried).map(({ text, hint }) => ({ ok: false, text, hint })),
    ...silent.map(({ cellId, why }) => ({
      ok: false,
      text: `could not test the route's ports from ${cellId}: ${why}`,
      hint: 'skep doctor',
    })),
  ];
}
