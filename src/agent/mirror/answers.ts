/** Handles the leader's mirror requests. */

import type {
  FollowerStatus,
  MirrorAsk,
  PrimaryProbe,
  PrimaryStatus,
  WalPosition,
} from '../../api/mirror/protocol.ts';
import type { AssignedVolume } from '../../api/volumes/volume-protocol.ts';
import { SkepError } from '../../base/core/errors.ts';
import { clipped } from '../../base/core/text.ts';
import { latestEpoch } from '../../model/volume-disk.ts';
import { noNetworkingText } from '../../wording/mirror/text.ts';
import type { CellMirrors, MirrorOptions } from './cell-mirrors.ts';
import { hasRetiredHistory } from './history.ts';
import { DatabaseInspector, type DatabaseInstance } from './inspector.ts';
import type { MirrorHost } from './ports.ts';
import { whyUnsafeSettings } from './postgres/core/qualify.ts';
import { PostgresReplica } from './postgres/replica.ts';

const textMax = 500;

export function mirrorAnswers(mirrors: CellMirrors | undefined): (ask: MirrorAsk) => Promise<unknown> {
  if (mirrors === undefined)
    return async ({ action }) => {
      if (action === 'primary') return { state: 'absent', reason: noNetworkingText };
      throw new SkepError(
        'InvalidConfig',
        'mirrors require service networking, which is disabled on this host',
      );
    };

  const inspector = new DatabaseInspector(mirrors.host);
  return async (ask) => {
    if (ask.action === 'epoch') return await newestEpoch(mirrors.host, ask.volumeId);

    const record = mirrors.recordOf(ask.volumeId);
    const isListed = !('follower' in ask) || record?.spares.includes(ask.follower);
    if (record === undefined || !isListed)
      throw new SkepError('ResourceNotFound', "the host has not received the volume's configuration yet");

    switch (ask.action) {
      case 'primary':
        return {
          ...(await primaryStatus(mirrors, inspector, record, ask.isFresh === true)),
          hasRetiredHistory: await hasRetiredHistory(mirrors.host, record),
        };
      case 'shutdown':
        return await readShutdown(mirrors.host, record);
      case 'follower':
        mirrors.followerOf(ask.follower).expectConfig(ask.configHash);
        return await followerStatus(mirrors, ask.follower);
      case 'probe':
        return await probePrimary(mirrors.host, record, ask.follower);
      case 'seal':
        return await mirrors.followerOf(ask.follower).seal(record);
    }
  };
}

async function newestEpoch({ volumes }: MirrorHost, volumeId: string): Promise<number> {
  await volumes.folders.disk();
  const labels = (await volumes.folders.list()).filter((label) => label.volumeId === volumeId);
  return Math.max(0, ...labels.map(latestEpoch));
}

function instanceOn(host: MirrorOptions, { data }: AssignedVolume): DatabaseInstance | undefined {
  return host.running()?.flatMap((container) => {
    const { instanceGuid, sidecar, volumes = [] } = container.identity;
    const lrp = host.assigned().lrps.get(instanceGuid)?.desired;
    const isWriter =
      sidecar === undefined && volumes.some(({ setId, isReadOnly }) => setId === data && !isReadOnly);
    return lrp && isWriter ? { container, lrp } : [];
  })[0];
}

async function primaryStatus(
  mirrors: CellMirrors,
  inspector: DatabaseInspector,
  record: AssignedVolume,
  isFresh: boolean,
): Promise<PrimaryStatus> {
  const { host } = mirrors;
  const instance = instanceOn(host, record);
  const status = await inspector.inspect(record, instance, isFresh);
  const marks = record.mirror && mirrors.primaryOf(record.data, record.epoch).history.marks;
  if (instance === undefined) return { ...status, marks };

  const { identity } = instance.container;
  const shown = (text: string | undefined) =>
    text && clipped(host.secrets.hider(identity.instanceGuid)(text), textMax);
  const set = identity.volumes?.find(({ volumeId }) => volumeId === identity.mirrored);
  const primary = set && mirrors.primaryOf(set.setId, set.epoch);
  const known = { ...status, marks, outage: shown(primary?.outage) };
  if (status.state !== 'running' || primary === undefined) return { ...known, reason: shown(status.reason) };

  if (isFresh) await primary.checkConfig();
  const { observation, problem } = primary;
  const config = observation && primary.settings.status;
  const reason = whyUnsafeSettings(observation?.unsafeSettings ?? []) ?? problem ?? mirrors.tunnelError;
  return {
    ...known,
    reason: reason && clipped(reason, textMax),
    certificate: await host.ports.tunnel.certificate(),
    configHash: config?.hash,
    configError: shown(config?.error),
    streams: observation?.streams.map(({ id, lagBytes }) => ({ id, lagBytes })),
  };
}

async function followerStatus(mirrors: CellMirrors, id: string): Promise<FollowerStatus> {
  const { status } = mirrors.followerOf(id);
  const error = mirrors.tunnelError ?? status.error;
  return {
    ...status,
    error: error && clipped(error, textMax),
    isAltered: (await mirrors.host.volumes.folders.read(id).catch(() => undefined))?.isAltered,
    certificate: await mirrors.host.ports.tunnel.certificate(),
  };
}

async function probePrimary(
  host: MirrorOptions,
  { mirror }: AssignedVolume,
  follower: string,
): Promise<PrimaryProbe> {
  const [database, kernel] = await Promise.all([
    host.ports.tunnel.probe(follower),
    mirror?.primary && host.network.probe(mirror.primary.address),
  ]);
  if (database) return 'database';
  return kernel ? 'kernel' : 'nothing';
}

async function readShutdown(
  host: MirrorHost,
  { volumeId, data, mirror }: AssignedVolume,
): Promise<WalPosition> {
  const { volumes, signal } = host;
  const { container, database } = mirror ?? {};
  if (container === undefined || database === undefined) return null;

  const setup = { ...container, database, root: volumes.folders.pathOf(data) };
  return await volumes.whileStopped(volumeId, signal, () =>
    volumes.using(data, () => new PostgresReplica(host, data).readShutdown(setup)),
  );
}
