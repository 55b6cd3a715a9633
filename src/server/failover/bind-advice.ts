/** How to store an application's bind mounts in volumes, so that they can fail over. */

import { shellWord } from '../../base/core/text.ts';
import { bindsAsVolumesLine, convertedVolumeName, convertibleBinds } from '../../model/convertible-binds.ts';
import type { DesiredLrpSpec } from '../../model/desired-lrp.ts';
import { isWithin } from '../../model/host-mounts.ts';
import { allMounts, volumeMounts, volumeText } from '../../model/volume-use.ts';
import { lrpOf } from '../../store/core/definitions.ts';
import type { ClusterState } from '../../store/core/state.ts';

interface Known {
  /** The paths that the file already lists. */
  readonly listed?: readonly string[];
  /** The hosts that have data at a path. A running service's host takes precedence. */
  readonly hostsWith?: (path: string) => readonly string[];
}

/**
 * A hint with the line to add and the commands to run. Undefined if no bind mount can be converted.
 * @param services all of one application's services, since each must be able to use the volumes
 */
export function bindAdvice(
  state: ClusterState,
  services: readonly DesiredLrpSpec[],
  { listed, hostsWith }: Known = {},
): string | undefined {
  const paths = convertibleBinds(services);
  const domain = services[0]?.domain;
  if (domain === undefined || paths.length === 0) return undefined;

  const imports = paths.flatMap((path) => {
    const writing = hostsWriting(state, services, path);
    const [host, other] = writing.length > 0 ? writing : (hostsWith?.(path) ?? []);
    const volume = volumeText({ domain, name: convertedVolumeName(path) });
    return host
      ? `skep volume import ${volume} --host ${other ? 'HOST' : host} --host-path ${shellWord(path)}`
      : [];
  });
  const isRunning = paths.some((path) => hostsWriting(state, services, path).length > 0);
  const commands = [...(isRunning ? [`skep stop ${domain}`] : []), ...imports, 'skep up'];

  const hasOthers = !listed && services.flatMap(volumeMounts).some(({ volume }) => volume.endsWith('.host'));
  const line = bindsAsVolumesLine([...(listed ?? []), ...paths]);
  return `to store the bind mounts in volumes, set \`${line}\` in the top-level x-skep${hasOthers ? ', keeping the paths that it already lists' : ''}. Then run: ${commands.join(' && ')}`;
}

function hostsWriting(state: ClusterState, services: readonly DesiredLrpSpec[], path: string): string[] {
  const hosts = services
    .flatMap(({ guid }) => [...(state.actual.get(guid)?.values() ?? [])])
    .flatMap(({ ordinary }) => ordinary?.value ?? [])
    .filter((instance) =>
      allMounts(lrpOf(state, instance) ?? {}).some(
        (mount) => mount.kind === 'host' && !mount.readOnly && isWithin(mount.source, path),
      ),
    );
  return [...new Set(hosts.flatMap(({ cellId }) => cellId ?? []))];
}
