/** DNS configuration for containers on Skep's networks. */
import type Docker from 'dockerode';
import type { ContainerSpec } from '../runtime.ts';

const target = '/etc/resolv.conf';

/**
 * Bind-mounts resolv.conf, because the embedded DNS server is down while the engine restarts. As with Docker, the file
 * is writable and the user's own mount takes precedence. `z` is for SELinux.
 */
export function resolvConfBinds(spec: ContainerSpec, source = spec.place?.resolvConf): string[] {
  const { options, files = [], mounts = [] } = spec;
  if (source === undefined || [...files, ...mounts].some((one) => one.target === target)) return [];
  return [`${source}:${target}:${options?.readOnly ? 'ro' : 'rw'},z`];
}

/**
 * Sets the upstreams of Docker's embedded DNS at 127.0.0.11, which queries them from the container's address. Setting
 * an option stops it from inheriting the host's `ndots`, with which it would not forward single-label names.
 */
export const engineResolver = ({ place }: ContainerSpec): Docker.HostConfig =>
  place?.nameServers === undefined ? {} : { Dns: [...place.nameServers], DnsOptions: ['attempts:3'] };

/** As in Docker, containers that share a network share one resolv.conf. A VPN writes its own name server to it. */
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
