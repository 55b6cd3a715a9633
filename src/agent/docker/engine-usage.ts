/** Reads what `docker system df` reports. */

import { plural } from '../../base/core/text.ts';
import { compareVersions } from '../../model/etcd-version.ts';
import { instanceName } from '../../model/instance-name.ts';
import { withSidecarName } from '../../model/sidecar-use.ts';
import type { EngineUsage } from '../host.ts';
import { identityOf } from './container-view.ts';
import type { DockerRuntimeOptions } from './docker-runtime.ts';
import { connectEngine, findEngine } from './engine.ts';
import { containersPath, hasContainerdStore, type InfoAnswer } from './engine-info.ts';

interface ListedContainer {
  readonly Id: string;
  readonly Names?: readonly string[] | null;
  readonly Labels?: Readonly<Record<string, string>> | null;
  readonly State?: string;
  readonly SizeRw?: number;
}

interface LegacyDf {
  readonly LayersSize?: number;
  readonly Images?: readonly { Size: number }[] | null;
  readonly Containers?: readonly ListedContainer[] | null;
  readonly Volumes?:
    | readonly { Name: string; Mountpoint: string; UsageData?: { Size: number } | null }[]
    | null;
  readonly BuildCache?: readonly { Size: number; Shared: boolean }[] | null;
}

/** Docker 29 replaces the legacy fields with these. */
interface SystemDf extends LegacyDf {
  readonly ImageUsage?: { readonly TotalSize?: number; readonly Items?: LegacyDf['Images'] };
  readonly ContainerUsage?: { readonly Items?: LegacyDf['Containers'] };
  readonly VolumeUsage?: { readonly Items?: LegacyDf['Volumes'] };
  readonly BuildCacheUsage?: { readonly Items?: LegacyDf['BuildCache'] };
}

const listDeadlineMs = 3_000;

const totalSize = (items: readonly { Size: number }[]): number =>
  items.reduce((sum, { Size }) => sum + Size, 0);

function usageOf(df: SystemDf, info: InfoAnswer) {
  const images = df.ImageUsage?.Items ?? df.Images ?? [];
  const containers = df.ContainerUsage?.Items ?? df.Containers ?? [];
  const volumes = df.VolumeUsage?.Items ?? df.Volumes ?? [];
  const cacheBytes = totalSize(
    (df.BuildCacheUsage?.Items ?? df.BuildCache ?? []).filter(({ Shared }) => !Shared),
  );

  // Some engines report no total for their layers.
  let imageBytes = (df.ImageUsage?.TotalSize ?? df.LayersSize) || totalSize(images);
  if (hasContainerdStore(info) && compareVersions(info.ServerVersion ?? '', '29.6') < 0) {
    // These versions count every snapshot, including those of containers and the build cache.
    const otherBytes = containers.reduce((sum, { SizeRw = 0 }) => sum + SizeRw, cacheBytes);
    imageBytes = Math.max(imageBytes - otherBytes, ...images.map(({ Size }) => Size));
  }
  return { images, imageBytes, cacheBytes, containers, volumes };
}

async function directoriesOf(info: InfoAnswer) {
  const layers = await containersPath(info);
  return { root: info.DockerRootDir ?? layers, layers };
}

function describeContainer({ Id, Names, Labels, State }: ListedContainer, clusterId: string | undefined) {
  const identity = identityOf(Labels ?? {});
  if (identity === undefined || identity.clusterId !== clusterId)
    return { name: Names?.[0]?.replace(/^\//, '') ?? Id.slice(0, 12) };
  if (identity.kind === 'task') return { name: `task ${identity.guid}` };

  const instance = instanceName(identity.guid, identity.index);
  const name = withSidecarName(instance, identity.sidecar);
  return State === 'exited' ? { name: `${name} (exited)` } : { name, instance };
}

export function engineUsage(
  { dockerHost, clock, log }: DockerRuntimeOptions,
  clusterId: () => string | undefined,
  signal: AbortSignal,
): EngineUsage {
  const engine = connectEngine({ address: findEngine(dockerHost), clock, log });
  const call = { what: 'measure usage', signal, deadlineMs: listDeadlineMs };
  const readInfo = () => engine.getJson<InfoAnswer>(call, '/info');

  return {
    directories: () => readInfo().then(directoriesOf),

    async containers() {
      const all = await engine.call(call, (docker, abortSignal) =>
        docker.listContainers({ all: true, abortSignal }),
      );
      return new Map(
        all.map((one) => [
          one.Id,
          {
            name: describeContainer(one, clusterId()).name,
            owner: identityOf(one.Labels ?? {})?.instanceGuid,
          },
        ]),
      );
    },

    async consumers(deadlineMs) {
      const info = await readInfo();
      const { root, layers: path } = await directoriesOf(info);
      const df = await engine.getJson<SystemDf>({ ...call, deadlineMs }, '/system/df?verbose=1&');
      const { images, imageBytes, cacheBytes, containers, volumes } = usageOf(df, info);

      return [
        { kind: 'images', name: plural(images.length, 'image'), bytes: imageBytes, path },
        { kind: 'other', name: 'Docker build cache', bytes: cacheBytes, path },
        ...containers.map((one) => ({
          kind: 'container',
          ...describeContainer(one, clusterId()),
          bytes: one.SizeRw ?? 0,
          path,
        })),
        ...volumes.map(({ Name, Mountpoint, UsageData }) => ({
          kind: 'volume',
          name: `Docker volume ${Name}`,
          bytes: UsageData?.Size ?? 0,
          path: Mountpoint || root,
        })),
      ].filter(({ bytes }) => bytes > 0);
    },
  };
}
