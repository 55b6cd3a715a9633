/** Access to a server's store: its own etcd, or an external one. */

import { join } from 'node:path';
import { untilAborted } from '../base/clock.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import { isLoopback, withPort } from '../model/address.ts';
import type { Bbs, ReadPages } from '../store/bbs.ts';
import type { Election } from '../store/election.ts';
import { etcdBbs } from '../store/etcd/etcd-bbs.ts';
import { etcdMembers } from '../store/etcd/etcd-members.ts';
import { watchLog } from '../store/etcd/hand-over.ts';
import { leaseElection } from '../store/etcd/lease-election.ts';
import { memberStatus } from '../store/etcd/member-client.ts';
import { raftElection } from '../store/etcd/raft-election.ts';
import { type EtcdSupervisor, startEtcd } from '../store/etcd/supervisor.ts';
import type { AskingStatuses, MemberStatus, Members } from '../store/members.ts';
import { persist } from './cluster-records.ts';
import type { AgentContext } from './context.ts';
import { prepareBootstrap, promoteToVoter } from './etcd-joining.ts';
import { etcdProgram } from './etcd-program.ts';
import type { HostCertificates } from './host-certificates.ts';
import { type MemberStatuses, memberStatuses } from './member-statuses.ts';
import { outsideCredentials } from './outside-etcd.ts';
import { updatePeerUrlRemotely } from './peer-links.ts';
import { resetPeerConnections } from './peer-reset.ts';
import { membershipChecker, untilRemoved } from './removal.ts';
import type { EtcdTrust } from './trust-keeper.ts';

export interface StoreAccess {
  readonly bbs: Bbs;
  /** Reads the whole store, for backups. */
  readonly pages: ReadPages;
  readonly election: Election;
  readonly members: Members | undefined;
  /** The status of each responding member, by member ID. Undefined with an external etcd. */
  readonly memberStatuses:
    | ((options: AskingStatuses) => Promise<ReadonlyMap<string, MemberStatus>>)
    | undefined;
  /** Returns why the store is unavailable, or '' if it is healthy. */
  health(): string;
}

export interface OwnMember {
  readonly store: StoreAccess;
  /** Resolves once the store is up and this server is a voter. Has no timeout. */
  ready(signal: AbortSignal): Promise<void>;
  memberId(signal: AbortSignal): Promise<string>;
  /** Resolves with the reason when the cluster has removed this server. Rejects with the signal. */
  removed(signal: AbortSignal): Promise<string>;
  /** Undefined with an external etcd or without TLS. */
  readonly trust?: EtcdTrust | undefined;
  stop(): Promise<void>;
}

/**
 * Starts this server's etcd member, or connects to an external etcd. Throws only errors that an operator must fix;
 * `ready` waits out the rest.
 */
export async function startMember(context: AgentContext, signal: AbortSignal): Promise<OwnMember> {
  return context.config.etcdEndpoints.length > 0 ? outsideEtcd(context) : ownMember(context, signal);
}

function outsideEtcd(context: AgentContext): OwnMember {
  const { config, clock, rng, log } = context;
  const credentials = outsideCredentials(config, context);
  const bbs = etcdBbs({ endpoints: config.etcdEndpoints, credentials, clock, log, rng });
  const election = leaseElection({ bbs, server: config.name, clock, log, rng });
  return {
    store: {
      bbs,
      pages: bbs.pages,
      election,
      members: undefined,
      memberStatuses: undefined,
      health: () => '',
    },
    ready: async () => undefined,
    memberId: async () => 'outside',
    removed: untilAborted,
    stop: async () => bbs.close(),
  };
}

async function ownMember(context: AgentContext, signal: AbortSignal): Promise<OwnMember> {
  const { config, clock, rng, log, certificates } = context;
  const url = (port: number): string =>
    `${certificates ? 'https' : 'http'}://${withPort(config.address, port)}`;
  const credentials = certificates?.storeCredentials;
  credentials?.();
  const clientUrl = url(config.ports.etcdClient);
  const peerUrl = url(config.ports.etcdPeer);
  const dataDir = join(config.dataDir, 'etcd');
  const bootstrap = await prepareBootstrap(context, dataDir, peerUrl, signal);
  const program = await etcdProgram(config, log);
  const member = { name: config.name, dataDir, clientUrl, peerUrl, ...program, ...bootstrap };
  const tls = certificates?.storeFiles;
  const unending = new AbortController().signal;
  const status = memberStatus({ clientUrl, credentials, clock });
  const etcd = await startEtcd({ ...member, tls, credentials, status, clock, rng, log, signal: unending });
  const bbs = etcdBbs({ endpoints: [clientUrl], credentials, isLocal: true, clock, log, rng });
  const disconnect = async (peer: string, until: AbortSignal): Promise<void> => {
    // On loopback, all peers connect from the same address, and none can lose power on its own.
    if (isLoopback(config.address)) return;
    await resetPeerConnections(peer, { port: config.ports.etcdPeer, log, signal: until });
  };
  const members = etcdMembers({ clientUrl, credentials, status, disconnect, clock });
  const statuses = memberStatuses(members, { clientUrl, status, bbs }, context);
  const read = (): Promise<MemberStatus> => status.read(signal);
  const watch = (stir: () => void, until: AbortSignal): void => watchLog(dataDir, log, stir, until);
  return {
    store: {
      bbs,
      pages: bbs.pages,
      election: raftElection({ bbs, server: config.name, status: read, watch, clock, log, rng }),
      members,
      memberStatuses: (options) => statuses.read(options),
      health: () => etcd.health.reason,
    },
    async ready(waiting) {
      await untilRunning(etcd, peerUrl, context, waiting);
      await promoteToVoter(context, () => status.read(waiting), waiting);
      if (
        await persist(context, waiting, () =>
          members.updatePeerUrl(config.name, peerUrl, { signal: waiting }),
        )
      )
        log.info('server.address_changed', { peerUrl });
      await statuses.learn(waiting);
    },
    memberId: (waiting) => persist(context, waiting, async () => (await status.read(waiting)).memberId),
    trust: certificates && etcdTrust(etcd, certificates, members, statuses),
    removed: (waiting) =>
      untilRemoved(
        { health: () => etcd.health, ended: etcd.done, standing: membershipChecker(context) },
        context,
        waiting,
      ),
    async stop() {
      status.close();
      statuses.close();
      members.close();
      bbs.close();
      await etcd.stop();
    },
  };
}

/** Allows time for a restarted member to replay its log. */
const restartDeadlineMs = 45_000;

/** Lets trust-keeper.ts restart this server's etcd with other certificates. */
function etcdTrust(
  etcd: EtcdSupervisor,
  certificates: HostCertificates,
  members: Members,
  statuses: MemberStatuses,
): EtcdTrust {
  let inUse = certificates.storeFiles;
  return {
    isCurrent: () => {
      const { caFile, crlFile } = certificates.storeFiles;
      return inUse.caFile === caFile && inUse.crlFile === crlFile;
    },
    async restart(signal) {
      const files = certificates.storeFiles;
      await etcd.restart(files, restartDeadlineMs, signal);
      inUse = files;
    },
    async voters(signal) {
      const all = (await members.list({ signal })).filter(({ learner }) => !learner);
      const answering = await statuses.read({ signal, checksVotes: true });
      return { all: all.length, answering: all.filter(({ id }) => answering.get(id)?.keepsUp).length };
    },
  };
}

async function untilRunning(
  etcd: EtcdSupervisor,
  peerUrl: string,
  context: AgentContext,
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    try {
      return await etcd.ready(10_000, signal);
    } catch (error) {
      signal.throwIfAborted();
      // `removed` reports this, and there is nothing to wait for here.
      if (etcd.health.isRemoved === true) await untilAborted(signal);
      if (error instanceof SkepError && error.code === 'InvalidConfig') throw error;
      context.log.warn('server.waits_for_etcd', { reason: messageOf(error) });
      await updatePeerUrlRemotely(context, peerUrl, signal);
    }
  }
}
