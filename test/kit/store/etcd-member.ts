/**
 * Supervised etcd members for tests, on free ports and with temporary data directories. `cleanUp` kills whatever a test
 * leaves running.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { seededRng } from '../../../src/base/core/rng.ts';
import { silentLog } from '../../../src/base/log.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { endEtcd, findEtcd, signalEtcd } from '../../../src/store/etcd/etcd-process.ts';
import { type EtcdOptions, type EtcdSupervisor, startEtcd } from '../../../src/store/etcd/supervisor.ts';
import { freePorts } from '../ports.ts';

const binary = 'etcd';

export interface EtcdBed {
  /** Returns the options for a member at an address. By default it forms a single-member cluster. */
  member(name: string, address?: string): EtcdOptions;
  start(options: EtcdOptions): Promise<EtcdSupervisor>;
  /** Sends SIGKILL to the etcd that uses this data directory. */
  kill(options: EtcdOptions): Promise<void>;
  /** Stops supervising, as an agent's death does, without touching etcd. */
  abandon(supervisor: EtcdSupervisor): Promise<void>;
  cleanUp(): Promise<void>;
}

/** Creates a temporary directory and finds two ports that are free on 127.0.0.1, .2 and .3. */
export async function etcdBed(): Promise<EtcdBed> {
  const folder = await mkdtemp(join(tmpdir(), 'skep-etcd-'));
  const [clientPort, peerPort] = (await freePorts(2, ['127.0.0.1', '127.0.0.2', '127.0.0.3'])) as [
    number,
    number,
  ];
  const made: EtcdOptions[] = [];
  const running = new Map<EtcdSupervisor, AbortController>();

  return {
    member(name, address = '127.0.0.1') {
      const peerUrl = `http://${address}:${peerPort}`;
      const options: EtcdOptions = {
        binary,
        name,
        dataDir: join(folder, name),
        clientUrl: `http://${address}:${clientPort}`,
        peerUrl,
        initialCluster: `${name}=${peerUrl}`,
        initialClusterState: 'new',
        clusterToken: 'test',
        clock: systemClock,
        log: silentLog,
        rng: seededRng(1),
        signal: new AbortController().signal,
      };
      made.push(options);
      return options;
    },
    async start(options) {
      const stop = new AbortController();
      const supervisor = await startEtcd({ ...options, signal: stop.signal });
      running.set(supervisor, stop);
      return supervisor;
    },
    async kill(options) {
      const process = await findEtcd(binary, options.dataDir);
      if (process) signalEtcd(process, 'SIGKILL');
    },
    async abandon(supervisor) {
      running.get(supervisor)?.abort();
      await supervisor.done;
    },
    async cleanUp() {
      for (const [supervisor, stop] of running) {
        stop.abort();
        await supervisor.done;
      }
      for (const { dataDir } of made) {
        const process = await findEtcd(binary, dataDir);
        if (!process) continue;
        signalEtcd(process, 'SIGKILL');
        await endEtcd(process, systemClock);
      }
      await rm(folder, { recursive: true, force: true });
    },
  };
}
