/** The HAProxy process that carries replication between hosts. It runs only while this host takes part in a mirror. */
import { createHash, randomUUID, X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { chmod, mkdir, readdir, readFile, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { type TunnelLayout, tunnelConfig, tunnelDomain } from '../agent/mirror/core/tunnel-config.ts';
import type { MirrorTunnel, TunnelRoutes } from '../agent/mirror/ports.ts';
import type { Clock } from '../base/clock.ts';
import { writeDurably } from '../base/durable.ts';
import { certificatesIn } from '../base/node/x509-facts.ts';
import { x509Maker } from '../base/node/x509-maker.ts';
import { isUnderSystemd } from '../base/systemd.ts';
import { replacedFilesIn } from '../router/core/running-program.ts';
import { runTool } from '../router/kernel/program.ts';
import { HaproxyProcess } from '../router/routes/proxy/haproxy-process.ts';

interface Options {
  readonly lasting: string;
  readonly volatile: string;
  readonly sockets: string;
  listenAddress(): string;
  /** The name of a primary's directory in `sockets`. */
  socketOf(primaryKey: string): Promise<string>;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

const unit = 'skep-mirror.service';
const unitProperties = [
  'Description=Skep database replication tunnel (HAProxy)',
  'Type=notify',
  'Restart=always',
  'RestartSec=500ms',
  'StartLimitIntervalSec=0',
  'KillMode=mixed',
  'SuccessExitStatus=143',
  'CPUWeight=1000',
  'NoNewPrivileges=yes',
  'ProtectSystem=full',
  // A database needs its mirror until it has shut down.
  'Before=skep-shutdown.service',
  'After=network.target',
];
const probeTimeoutMs = 2_000;
/** PostgreSQL responds to an SSLRequest with one byte, even during recovery, and logs nothing. */
const sslRequest = Buffer.from('0000000804d2162f', 'hex');
/** Peers are trusted only while a volume's record lists their certificate, so its dates do not matter. */
const validity = { notBefore: Date.UTC(2000, 0), notAfter: Date.UTC(2200, 0) };

/** Any missing parents are private, which keeps the host's other users away from the sockets. */
export async function createDirectory(path: string, mode: number): Promise<void> {
  await mkdir(path, { recursive: true, mode: 0o700 });
  await chmod(path, mode);
}

const authorityIn = (pem: string): string => certificatesIn(pem).at(-1)?.toString() ?? '';

export class HaproxyTunnel implements MirrorTunnel {
  readonly #options: Options;
  readonly #haproxy: HaproxyProcess;
  readonly #keyFile: string;
  readonly #configFile: string;
  #certificate: Promise<string> | undefined;

  constructor(options: Options) {
    this.#options = options;
    this.#haproxy = new HaproxyProcess({
      ...options,
      folder: options.volatile,
      unit: isUnderSystemd() ? unit : undefined,
    });
    this.#keyFile = join(options.lasting, 'tunnel.pem');
    this.#configFile = join(options.volatile, 'haproxy.cfg');
  }

  certificate(): Promise<string> {
    this.#certificate ??= this.#ensureKey().catch((error: unknown) => {
      this.#certificate = undefined;
      throw error;
    });
    return this.#certificate;
  }

  socketDirectory(follower: string): string {
    return join(this.#options.volatile, 'followers', follower);
  }

  async apply(routes: TunnelRoutes): Promise<void> {
    const worker = await this.#haproxy.worker();
    if (routes.incoming.length + routes.outgoing.length === 0) {
      if (worker !== undefined) await this.#haproxy.stop();
      return;
    }

    const layout = await this.#layoutOf(routes);
    const inputs = JSON.stringify([tunnelConfig(layout, ''), routes, await this.certificate()]);
    const mark = createHash('sha256').update(inputs).digest('hex').slice(0, 16);
    const isOutdated = worker !== undefined && (await usesReplacedFiles(worker.pid));
    if (worker?.mark === mark && !isOutdated) return;

    await this.#writeFiles(routes, tunnelConfig(layout, mark));
    const complaint = await this.#haproxy.check(this.#configFile);
    if (complaint !== undefined) throw new Error(`HAProxy rejected the tunnel's configuration: ${complaint}`);

    if (worker === undefined && isUnderSystemd()) await this.#startUnit();
    await this.#haproxy.load(mark, isOutdated ? worker.pid : undefined);
  }

  probe(follower: string): Promise<boolean> {
    const socket = connect(this.#socketFor(follower));
    return new Promise<boolean>((resolve) => {
      // After a stall, timers run before a response that has already arrived is read.
      socket.setTimeout(probeTimeoutMs, () => setImmediate(resolve, false));
      socket.on('data', () => resolve(true));
      socket.on('error', () => resolve(false));
      socket.on('close', () => resolve(false));
      socket.write(sslRequest);
    }).finally(() => socket.destroy());
  }

  #socketFor(follower: string): string {
    return join(this.socketDirectory(follower), '.s.PGSQL.5432');
  }

  async #layoutOf({ incoming, outgoing }: TunnelRoutes): Promise<TunnelLayout> {
    const { volatile, sockets } = this.#options;
    return {
      folder: volatile,
      chroot: sockets,
      keyFile: this.#keyFile,
      address: this.#options.listenAddress(),
      incoming: await Promise.all(
        incoming.map(async ({ follower, certificate, primaryKey: key, port }) => ({
          follower,
          fingerprint: new X509Certificate(certificate).fingerprint256.replaceAll(':', ''),
          socket: `/${await this.#options.socketOf(key)}/.s.PGSQL.${port}`,
        })),
      ),
      outgoing: outgoing.map((route) => ({
        ...route,
        socket: this.#socketFor(route.follower),
        caFile: join(this.socketDirectory(route.follower), 'primary.pem'),
      })),
    };
  }

  async #writeFiles({ incoming, outgoing }: TunnelRoutes, config: string): Promise<void> {
    const { volatile, sockets } = this.#options;
    await createDirectory(sockets, 0o711);
    await createDirectory(this.socketDirectory(''), 0o700);

    for (const name of await readdir(this.socketDirectory('')))
      if (!outgoing.some(({ follower }) => follower === name))
        await rm(this.socketDirectory(name), { recursive: true });
    for (const { follower, certificate } of outgoing) {
      await createDirectory(this.socketDirectory(follower), 0o755);
      await writeDurably(join(this.socketDirectory(follower), 'primary.pem'), authorityIn(certificate));
    }

    const authorities = new Set(incoming.map(({ certificate }) => authorityIn(certificate)));
    await writeDurably(join(volatile, 'followers.pem'), [...authorities].join(''));
    await writeDurably(this.#configFile, config);
  }

  /** Starts HAProxy in its own unit, because the agent's unit would not let it drop privileges. */
  async #startUnit(): Promise<void> {
    const { volatile, signal } = this.#options;
    const properties = unitProperties.map((property) => `--property=${property}`);
    const command = ['haproxy', '-Ws', '-f', this.#configFile, '-S', `${volatile}/master.sock,mode,600`];

    // Stops any previous unit first, since one that keeps failing still holds the name.
    await runTool('systemctl', ['stop', unit], { signal }).catch(() => undefined);
    await runTool('systemd-run', ['--quiet', '--collect', `--unit=${unit}`, ...properties, ...command], {
      signal,
    });
  }

  async #ensureKey(): Promise<string> {
    if (!existsSync(this.#keyFile)) {
      const authority = await x509Maker.authority(randomUUID(), validity);
      const { key, request } = await x509Maker.request(tunnelDomain);
      const subject = { name: tunnelDomain, addresses: [], hostNames: [`*.${tunnelDomain}`] };
      const { certificate } = await x509Maker.issue(authority, request, subject, validity);

      await createDirectory(this.#options.lasting, 0o700);
      await writeDurably(this.#keyFile, [certificate, authority.certificate, key].join('\n'));
    }
    return certificatesIn(await readFile(this.#keyFile, 'utf8'))
      .map((one) => one.toString())
      .join('');
  }
}

/** Whether a package update has replaced HAProxy or one of its libraries. */
const usesReplacedFiles = async (pid: number): Promise<boolean> =>
  replacedFilesIn(await readFile(`/proc/${pid}/maps`, 'utf8').catch(() => '')).length > 0;
