/** Moves the data that exists only inside the original containers into volumes, or refuses to leave it behind. */

import type { ContainerData, InspectedProject } from '../../api/applications/compose-projects.ts';
import { invalidState } from '../../base/core/errors.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import { isWithin } from '../../model/host-mounts.ts';
import { containerPathSchema } from '../../model/mount.ts';
import { sizeText } from '../../wording/volumes/volume-text.ts';
import { type Container, nameOf } from '../import/engine.ts';
import { type DataCopy, instancesOf, withAnonymousVolumes } from './copies.ts';
import type { Old } from './old.ts';
import { entryOf, memberFor } from './order.ts';
import { hostAt, pendingServices, type TakeOverFacts, titleOf } from './review.ts';

export type Findings = NonNullable<InspectedProject['data']>;

const tryAgain = 'fix the cause and try again';

const amountOf = ({ bytes, isPartial, largest }: ContainerData): string =>
  largest === undefined ? '' : ` (${isPartial ? 'over ' : ''}${sizeText(bytes)}, including ${largest})`;

/** The innermost mount of the new container that covers the path. */
function coverOf(spec: ApplicationSpec, old: Old, path: string) {
  const { mounts = [], tmpfs = [] } = memberFor(spec, old) ?? {};
  return [...mounts, ...tmpfs.map((one) => ({ ...one, kind: 'tmpfs' as const }))]
    .filter((mount) => isWithin(path, mount.path))
    .sort((a, b) => b.path.length - a.path.length)[0];
}

/** A container whose files would not survive the migration. */
interface Holder {
  readonly old: Old;
  readonly id: string;
  /** Describes the container in messages. */
  readonly title: string;
}

interface ContainerHolder extends Holder {
  readonly container: Container;
}

/** Skips one-shot services, whose files nothing reads. */
const servicesToCheck = (facts: TakeOverFacts): Old[] =>
  pendingServices(facts).filter((old) => memberFor(facts.spec, old)?.completes !== 'must');

export const containersToCheck = (facts: TakeOverFacts): ContainerHolder[] =>
  servicesToCheck(facts).flatMap((old) =>
    old.containers.map((container) => ({
      old,
      id: container.Id,
      title: `container ${nameOf(container)}`,
      container,
    })),
  );

/** The containers of the running Swarm tasks, each with the ID of its node. */
export const tasksToCheck = (facts: TakeOverFacts): (Holder & { readonly node: string })[] =>
  servicesToCheck(facts).flatMap((old) =>
    facts.engine.tasks.flatMap(({ ServiceID, NodeID: node = '', Status }) => {
      const id = Status.ContainerStatus?.ContainerID;
      if (ServiceID !== old.service?.ID || Status.State !== 'running' || id === undefined) return [];
      const title = `container ${id.slice(0, 12)} of ${titleOf(old)} on ${hostAt(facts, node)}`;
      return { old, id, title, node };
    }),
  );

/** Throws without `--delete-data`, and otherwise returns the message as a warning. */
function refuseLoss({ deletesData }: TakeOverFacts, message: string, fix: string): string {
  if (deletesData) return `Warning: ${message}.`;
  throw invalidState(message, `${fix}. To continue without the data, add --delete-data`);
}

const uncheckedText = ({ title }: Holder, failure: string): string =>
  `could not check whether ${title} has data outside its mounts: ${failure}`;

const leftBehindText = (data: Holder & ContainerData): string =>
  `${data.path}${amountOf(data)} exists only in ${data.title}, so the new ${data.old.key} would start without that data`;

/** Skips paths where the file has a tmpfs. */
const dataIn = <T extends Holder>(spec: ApplicationSpec, holder: T, findings: Findings) =>
  (findings[holder.id]?.directories ?? [])
    .filter(({ path }) => coverOf(spec, holder.old, path)?.kind !== 'tmpfs')
    .map((data) => ({ ...data, ...holder }));

const fixFor = ({ old }: Holder): string =>
  old.service === undefined
    ? "copy it out with 'docker cp', and mount it in the container first"
    : "Swarm deletes the container when the service stops. Copy the data into a named volume with 'docker cp' on that node, and mount the volume in the stack first";

/**
 * Refuses data that a migration with the user's own Docker access would leave behind. Only a host's agent can copy from
 * a container, and only from one that outlives its service. Returns the warnings for the plan.
 */
export function refuseContainerData(facts: TakeOverFacts, findings: Findings): string[] {
  const holders = [...containersToCheck(facts), ...tasksToCheck(facts)];
  const lost = holders
    .flatMap((holder) => dataIn(facts.spec, holder, findings))
    .map((data) => refuseLoss(facts, leftBehindText(data), fixFor(data)));
  const unchecked = holders.flatMap((holder) => {
    const { failure } = findings[holder.id] ?? { failure: 'it is no longer running' };
    return failure === undefined ? [] : refuseLoss(facts, uncheckedText(holder, failure), tryAgain);
  });
  return [...lost, ...unchecked];
}

/**
 * Adds a volume for each directory that has no files from the image, which a volume would hide after an update. Any
 * other directory needs a new volume in the file.
 */
export function carryContainerData(
  facts: TakeOverFacts & Required<Pick<TakeOverFacts, 'hosted'>>,
  findings: Findings,
): { spec: ApplicationSpec; copies: DataCopy[] } {
  const all = containersToCheck(facts).flatMap((holder) => {
    const failure = findings[holder.id]?.failure;
    if (failure !== undefined) refuseLoss(facts, uncheckedText(holder, failure), tryAgain);
    return dataIn(facts.spec, holder, findings);
  });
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
      refuseLoss(
        facts,
        leftBehindText(data),
        path === '/'
          ? 'move the files into a mounted directory first'
          : `mount a new volume at ${path} in the Compose file, and Skep copies the whole directory into it. The volume then hides that directory in later images`,
      );
  }
  return { spec, copies: [...copies.values()] };
}

function copyInto(
  spec: ApplicationSpec,
  data: ContainerData & ContainerHolder,
  host: string,
): DataCopy | undefined {
  const { old, container } = data;
  const mount = coverOf(spec, old, data.path);
  if (mount?.kind !== 'volume' || mount.subpath !== undefined) return undefined;

  const instance = instancesOf(spec, old, host).get(container);
  return {
    entry: mount.volume,
    volume: mount.each ? `${mount.volume}.${instance}` : mount.volume,
    source: mount.path,
    container: container.Id,
    title: `${mount.path}${amountOf(data)} in ${data.title}`,
    uses: [{ key: old.key, container, target: mount.path }],
  };
}
