/** How a container with a place finds names. */
import type Docker from 'dockerode';
import type { ContainerSpec } from '../runtime.ts';

const target = '/etc/resolv.conf';

/**
 * resolv.conf is mounted, because the engine's own name server would not answer while the engine restarts. As under
 * Docker, the container may write to it, and a mount of its own wins. `z` is for hosts with SELinux.
 */
export function resolvConfBinds(spec: ContainerSpec, source = spec.place?.resolvConf): string[] {
  const { options, files = [], mounts = [] } = spec;
  if (source === undefined || [...files, ...mounts].some((one) => one.target === target)) return [];
  return [`${source}:${target}:${options?.readOnly ? 'ro' : 'rw'},z`];
}

/**
 * Docker's own server at 127.0.0.11 asks these, from the address of the container. It would keep plain names to itself if
 * it took `ndots` from the host, so it gets another option.
 */
export const engineResolver = ({ place }: ContainerSpec): Docker.HostConfig =>
  place?.nameServers === undefined ? {} : { Dns: [...place.nameServers], DnsOptions: ['attempts:3'] };

/** As under Docker, containers with one network have one resolv.conf. A VPN writes its own name server into it. */
export async function withSharedResolvConf(
  docker: Docker,
  spec: ContainerSpec,
  settings: Docker.ContainerCreateOptions,
  abortSignal: AbortSignal,
): Promise<Docker.ContainerCreateOptions> {
  if (spec.networkOf === undefined) return settings;
  const { Mounts } = await docker.getContainer(spec.networkOf.id).inspect({ abortSignal });
  const { Source, RW } = Mounts.find(({ Destination }) => Destination === target) ?? {};
  const own = RW === true ? spec : { ...spec, options: { readOnly: true } };
  const Binds = [...(settings.HostConfig?.Binds ?? []), ...resolvConfBinds(own, Source)];
  return { ...settings, HostConfig: { ...settings.HostConfig, Binds } };
}
