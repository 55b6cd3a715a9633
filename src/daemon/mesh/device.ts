/** The WireGuard interface of this host, and what else the mesh asks of its kernel. */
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
  /** Sets up whatever is missing, from the files. An interface that is there keeps its sessions. */
  raise(): Promise<void>;
  /** Loads the key from its file, and these peers. */
  loadPeers(text: string): Promise<void>;
  /** Undefined: the interface, its addresses or its rules are missing. */
  read(): Promise<DeviceState | undefined>;
  /** The round trip to the kernel at this address. Undefined: no answer in time. */
  probe(address: string): Promise<number | undefined>;
  /** The addresses of this host in its own networks. */
  localAddresses(): string[];
}

const unit = 'skep-mesh.service';

export function meshDevice(folder: string): MeshDevice {
  const script = (verb: string, input?: string) => run('sh', [scriptPath('mesh.sh'), folder, verb], input);
  // The unit of the agent may neither change the kernel's settings nor open /dev/net/tun.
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

/** Of the route that refuses the range while the interface is missing. packaging/mesh.sh has it too. */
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
    // After a stall of this process, timers run first, although the answer may be there.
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
