/** Reads what `docker system df` reports. */

import { plural } from '../../base/core/text.ts';
import { instanceName } from '../../model/instance-name.ts';
import { withSidecarName } from '../../model/sidecar-use.ts';
import type { EngineUsage } from '../host.ts';
import { identityOf } from './container-view.ts';
import type { DockerRuntimeOptions } from './docker-runtime.ts';
import { connectEngine, findEngine } from './engine.ts';
import { containersPath } from './engine-info.ts';

interface ListedContainer {
  readonly Id: string;
  readonly Names?: readonly string[] | null;
  readonly Labels?: Readonly<Record<string, string>> | null;
  readonly State?: string;
  readonly SizeRw?: number;
}

interface SystemDf {
  readonly LayersSize?: number;
  readonly Images?: readonly { Size: number }[] | null;
  readonly Containers?: readonly ListedContainer[] | null;
  readonly Volumes?:
    | readonly { Name: string; Mountpoint: string; UsageData?: { Size: number } | null }[]
    | null;
  readonly BuildCache?: readonly { Size: number; Shared: boolean }[] | null;
}

const listDeadlineMs = 3_000;

const totalSize = (items: readonly { Size: number }[]): number =>
  items.reduce((sum, { Size }) => sum + Size, 0);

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

  async function directories() {
    const info = await engine.getJson<Parameters<typeof containersPath>[0]>(call, '/info');
    const layers = await containersPath(info);
    return { root: info.DockerRootDir ?? layers, layers };
  }

  return {
    directories,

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
      const { root, layers: path } = await directories();
      const df = await engine.getJson<SystemDf>({ ...call, deadlineMs }, '/system/df');
      const images = df.Images ?? [];
      const cache = (df.BuildCache ?? []).filter(({ Shared }) => !Shared);

      return [
        // Some engines report no total for their layers.
        {
          kind: 'images',
          name: plural(images.length, 'image'),
          bytes: df.LayersSize || totalSize(images),
          path,
        },
        { kind: 'other', name: 'Docker build cache', bytes: totalSize(cache), path },
        ...(df.Containers ?? []).map((one) => ({
          kind: 'container',
          ...describeContainer(one, clusterId()),
          bytes: one.SizeRw ?? 0,
          path,
        })),
        ...(df.Volumes ?? []).map(({ Name, Mountpoint, UsageData }) => ({
          kind: 'volume',
          name: `Docker volume ${Name}`,
          bytes: UsageData?.Size ?? 0,
          path: Mountpoint || root,
        })),
      ].filter(({ bytes }) => bytes > 0);
    },
  };
}
