/** Moves the data that exists only inside the original containers into volumes. */

import type { ContainerData, InspectedProject } from '../../api/applications/compose-projects.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import { isWithin } from '../../model/host-mounts.ts';
import { containerPathSchema } from '../../model/mount.ts';
import { sizeText } from '../../wording/volumes/volume-text.ts';
import { type Container, nameOf } from '../import/engine.ts';
import { type DataCopy, instancesOf, withAnonymousVolumes } from './copies.ts';
import type { Old } from './old.ts';
import { entryOf, memberFor } from './order.ts';
import { pendingServices, type TakeOverFacts } from './review.ts';

type Findings = NonNullable<InspectedProject['data']>;

interface Found extends ContainerData {
  readonly old: Old;
  readonly container: Container;
}

const amountOf = ({ bytes, isPartial, largest }: ContainerData): string =>
  largest === undefined ? '' : ` (${isPartial ? 'over ' : ''}${sizeText(bytes)}, including ${largest})`;

/** The innermost mount of the new container that covers the path. */
function coverOf(spec: ApplicationSpec, old: Old, path: string) {
  const { mounts = [], tmpfs = [] } = memberFor(spec, old) ?? {};
  return [...mounts, ...tmpfs.map((one) => ({ ...one, kind: 'tmpfs' as const }))]
    .filter((mount) => isWithin(path, mount.path))
    .sort((a, b) => b.path.length - a.path.length)[0];
}

/** Skips one-shot services, whose files nothing reads, and paths where the file has a tmpfs. */
function dataToKeep(facts: TakeOverFacts, findings: Findings): Found[] {
  const { spec, deletesData } = facts;
  return pendingServices(facts)
    .filter((old) => memberFor(spec, old)?.completes !== 'must')
    .flatMap((old) =>
      old.containers.flatMap((container) => {
        const { directories = [], failure } = findings[container.Id] ?? {};
        if (failure !== undefined && !deletesData)
          throw new SkepError(
            'InvalidStateTransition',
            `could not check whether container ${nameOf(container)} has data outside its mounts: ${failure}`,
            { hint: 'try again. To continue without any such data, add --delete-data' },
          );
        return directories
          .filter(({ path }) => coverOf(spec, old, path)?.kind !== 'tmpfs')
          .map((data) => ({ ...data, old, container }));
      }),
    );
}

function refuseLeftBehind({ deletesData }: TakeOverFacts, data: Found, fix: string): void {
  if (deletesData) return;
  throw new SkepError(
    'InvalidStateTransition',
    `${data.path}${amountOf(data)} exists only in container ${nameOf(data.container)}, so the new ${data.old.key} would start without that data`,
    { hint: `${fix}. To continue without the data, add --delete-data` },
  );
}

/** Only a host's agent can copy from a container. */
export function refuseContainerData(facts: TakeOverFacts, findings: Findings): void {
  for (const data of dataToKeep(facts, findings))
    refuseLeftBehind(facts, data, "copy it out with 'docker cp', and mount it in the container first");
}

/**
 * Adds a volume for each directory that has no files from the image, which a volume would hide after an update. Any
 * other directory needs a new volume in the file.
 */
export function carryContainerData(
  facts: TakeOverFacts & Required<Pick<TakeOverFacts, 'hosted'>>,
  findings: Findings,
): { spec: ApplicationSpec; copies: DataCopy[] } {
  const all = dataToKeep(facts, findings);
  const spec = withAnonymousVolumes(facts.spec, ({ name }) =>
    all
      .filter(({ old, isSeparate }) => old.key === name && isSeparate)
      .filter(
        ({ old, path }) => !coverOf(facts.spec, old, path) && containerPathSchema.safeParse(path).success,
      )
      .map(({ path }) => path),
  );
  const inUse = [
    ...facts.hosted.copies.map(({ entry }) => entry),
    ...facts.own.flatMap(({ mounts }) => mounts.flatMap((mount) => entryOf(spec, mount)?.name ?? [])),
    ...spec.volumes.flatMap(({ name, driver, hostPath, external }) =>
      driver || hostPath || external ? name : [],
    ),
  ];

  const copies = new Map<string, DataCopy>();
  for (const data of all) {
    const { container, path } = data;
    const copy = copyInto(spec, data, facts.hosted.host);
    const other = copy && copies.get(copy.volume);
    if (copy && !inUse.includes(copy.entry) && other === undefined) copies.set(copy.volume, copy);
    else if (other?.container !== container.Id || other.source !== copy?.source)
      refuseLeftBehind(
        facts,
        data,
        path === '/'
          ? 'move the files into a mounted directory first'
          : `mount a new volume at ${path} in the Compose file, and Skep copies the whole directory into it. The volume then hides that directory in later images`,
      );
  }
  return { spec, copies: [...copies.values()] };
}

function copyInto(spec: ApplicationSpec, data: Found, host: string): DataCopy | undefined {
  const { old, container } = data;
  const mount = coverOf(spec, old, data.path);
  if (mount?.kind !== 'volume' || mount.subpath !== undefined) return undefined;

  const instance = instancesOf(spec, old, host).get(container);
  return {
    entry: mount.volume,
    volume: mount.each ? `${mount.volume}.${instance}` : mount.volume,
    source: mount.path,
    container: container.Id,
    title: `${mount.path}${amountOf(data)} in container ${nameOf(container)}`,
    uses: [{ key: old.key, container, target: mount.path }],
  };
}
