/**
 * Builds mount options for the engine, and determines which containers must exit before another can use their volume.
 */
import type { AssignedVolume } from '../../../api/volumes/volume-protocol.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { instanceName } from '../../../model/ids.ts';
import { volumeText } from '../../../model/volume-use.ts';
import type { Container, ContainerIdentity, MountedSet } from '../../core/container.ts';

/** With any other type, the local driver mounts the host's own disks and directories. */
const sharedTypes = ['nfs', 'nfs4', 'cifs', 'smb3', 'ceph', 'tmpfs'];

/**
 * Throws `InvalidRequest` for options the cell does not allow. Volumes with `o=bind` are handled elsewhere, as bind
 * mounts.
 */
export function driverOf(record: AssignedVolume, allowPrivileged: boolean) {
  const { name: driver = '', options = {} } = record.driver ?? {};
  const { type } = options;
  if (driver === 'local' && (type === undefined || !(allowPrivileged || sharedTypes.includes(type)))) {
    const what = type === undefined ? 'no type' : `type ${type}, which requires cell.allowPrivileged`;
    const message = `volume ${volumeText(record)} uses the local driver with ${what}`;
    throw new SkepError(
      'InvalidRequest',
      `${message}; types allowed on all hosts: ${sharedTypes.join(', ')}`,
    );
  }
  // The engine never updates a volume's options, so the name includes the ID, which changes when the volume is
  // recreated.
  return { name: `skep-${record.domain}-${record.name}-${record.volumeId}`, driver, options };
}

type Starting = Pick<ContainerIdentity, 'kind' | 'guid' | 'index' | 'instanceGuid'>;

/**
 * Describes the running container that must exit first, if any.
 * @param isAssigned whether a container is still assigned to this cell
 */
export function inTheWay(
  starting: Starting,
  wanted: MountedSet,
  running: readonly Container[],
  isAssigned: (identity: ContainerIdentity) => boolean,
): string | undefined {
  for (const { identity } of running) {
    const sets = (identity.volumes ?? []).filter(({ volumeId }) => volumeId === wanted.volumeId);
    if (sets.length === 0 || identity.instanceGuid === starting.instanceGuid) continue;
    const { kind, guid, index } = identity;
    const who = kind === 'lrp' ? instanceName(guid, index) : `task ${guid}`;
    if (sets.some(({ setId }) => setId !== wanted.setId))
      return `${who} is still using another copy of the volume`;
    if (wanted.isReadOnly && sets.every(({ isReadOnly }) => isReadOnly)) continue;
    const isReplaced = kind === starting.kind && guid === starting.guid && index === starting.index;
    if (isReplaced || !isAssigned(identity)) return `a previous container for ${who} is still running`;
  }
  return undefined;
}
