/** What the engine is told to mount, and which containers must end before another may use their volume. */
import type { AssignedVolume } from '../../../api/volumes/volume-protocol.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { instanceName } from '../../../model/ids.ts';
import { volumeText } from '../../../model/volume-use.ts';
import type { Container, ContainerIdentity, MountedSet } from '../../core/container.ts';

/** With other types the local driver mounts disks and directories of the host itself. */
const sharedTypes = ['nfs', 'nfs4', 'cifs', 'smb3', 'ceph', 'tmpfs'];

/** Throws `InvalidRequest` for what the cell does not allow. A volume with `o=bind` is a host directory and never comes here. */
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
  // The engine keeps the options of a name for ever. A volume that is created again has another id.
  return { name: `skep-${record.domain}-${record.name}-${record.volumeId}`, driver, options };
}

type Starting = Pick<ContainerIdentity, 'kind' | 'guid' | 'index' | 'instanceGuid'>;

/**
 * Which running container must end first, and why. Undefined: none.
 *
 * @param isAssigned whether the servers still want a container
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
