/** This host's WireGuard interface, and the other kernel operations that the mesh needs. */
import { existsSync } from 'node:fs';
import { connect } from 'node:net';
import { networkInterfaces } from 'node:os';
import { routesMax } from '../../api/mesh/mesh-joining.ts';
import { errnoOf } from '../../base/core/errno.ts';
import { SkepError } from '../../base/core/errors.ts';
import { outputOfFailure, runShortProgram } from '../../base/short-program.ts';
import { networkRange } from '../../model/ip.ts';
import { meshInterface } from '../../model/mesh.ts';
import { scriptPath } from '../script-path.ts';
import { type DeviceState, parseDevice, probePort } from './core/texts.ts';

export interface MeshDevice {
  /** Creates whatever is missing from the saved files. An existing interface keeps its sessions. */
  raise(): Promise<void>;
  /** Loads the key from its file, and these peers. */
  loadPeers(text: string): Promise<void>;
  /** Returns undefined if the interface, its addresses or its rules are missing. */
  read(): Promise<DeviceState | undefined>;
  /** Measures the round-trip time to an address. Returns undefined on timeout. */
  probe(address: string): Promise<number | undefined>;
  /** The addresses of this host in its own networks. */
  localAddresses(): string[];
}

const unit = 'skep-mesh.service';

export function meshDevice(folder: string): MeshDevice {
  const script = (verb: string, input?: string) => run('sh', [scriptPath('mesh.sh'), folder, verb], input);
  // The agent's unit can neither change kernel settings nor open /dev/net/tun.
  const hasUnit = existsSync('/run/systemd/system') && existsSync(`/etc/systemd/system/${unit}`);
  return {
    async raise() {
      if (!hasUnit) return void (await script('up'));
      await run('systemctl', ['restart', unit]).catch((cause: unknown) => {
        throw new SkepError('Unavailable', `${unit} failed: see journalctl -u ${unit}`, { cause });
      });
    },
    loadPeers: async (text) => void (await script('peers', text)),
    read: () => script('show').then(parseDevice, () => undefined),
    probe,
    localAddresses: () =>
      Object.entries(networkInterfaces())
        .filter(([name]) => !/^(lo$|skep|docker|br-|podman|cni-|veth)/.test(name))
        .flatMap(([, list = []]) => list.filter(({ family }) => family === 'IPv4'))
        .map(({ address }) => address),
  };
}

/** The ranges that this host routes, in all its tables, except those of the mesh. */
export async function hostRoutes(): Promise<string[]> {
  const text = await run('ip', ['-4', '-json', 'route', 'show', 'table', 'all']);
  const routes = JSON.parse(text || '[]') as { dst: string; dev?: string; metric?: number }[];
  const foreign = routes.filter(({ dev, metric }) => dev !== meshInterface && metric !== fallbackMetric);
  return [...new Set(foreign.flatMap(({ dst }) => networkRange(dst) ?? []))].slice(0, routesMax);
}

/**
 * The metric of the route that rejects mesh traffic while the interface is missing. Also defined in packaging/mesh.sh.
 */
const fallbackMetric = 7403;
const probeDeadlineMs = 1_900;
const runDeadlineMs = 30_000;

function probe(host: string): Promise<number | undefined> {
  return new Promise((resolve) => {
    const began = performance.now();
    const socket = connect({ host, port: probePort, timeout: probeDeadlineMs });
    const end = (hasAnswered: boolean): void => {
      socket.destroy();
      resolve(hasAnswered ? performance.now() - began : undefined);
    };
    socket.once('connect', () => end(true));
    // After a stall, timers run before a response that has already arrived is read.
    socket.once('timeout', () => setImmediate(() => end(false)));
    socket.on('error', (error) => end(errnoOf(error) === 'ECONNREFUSED'));
  });
}

async function run(program: string, args: readonly string[], input = ''): Promise<string> {
  try {
    return (await runShortProgram(program, args, { deadlineMs: runDeadlineMs, input })).stdout;
  } catch (error) {
    const reason =
      errnoOf(error) === 'ENOENT' ? `${program} is not installed` : outputOfFailure(error).stderr.trim();
    throw new SkepError('Unavailable', reason.replaceAll('\n', '; ') || `${program} failed`);
  }
}
