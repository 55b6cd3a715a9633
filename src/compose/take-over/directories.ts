/** A new volume must not take the place of a directory in which Docker Compose has data, unless it gets that data. */

import type { ComposeContainer } from '../../api/applications/foreign-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import { memberFor } from './order.ts';

export interface HostedContainer extends ComposeContainer {
  /** The host's name for messages. */
  readonly host: string;
  /** The name that its engine reports. */
  readonly hostname: string;
  /** This command stops it before copying its directories. */
  readonly isMigrated?: boolean;
}

export interface ReplacedDirectory {
  readonly container: HostedContainer;
  readonly source: string;
  readonly target: string;
  readonly volume: string;
  readonly subpath: string;
}

/** The containers' directories that one of `volumes` replaces. */
export function replacedDirectories(
  { services }: ApplicationSpec,
  volumes: readonly string[],
  containers: readonly HostedContainer[],
): ReplacedDirectory[] {
  const members = services.flatMap(({ name, lrp }) => [
    { name, mounts: lrp.mounts },
    ...(lrp.sidecars ?? []),
  ]);
  return containers.flatMap((container) =>
    container.directories.flatMap(({ source, target }) => {
      const mount = members
        .find(({ name }) => name === container.service)
        ?.mounts?.find(({ path }) => path === target);
      if (mount?.kind !== 'volume' || !volumes.includes(mount.volume)) return [];
      return { container, source, target, volume: mount.volume, subpath: mount.subpath ?? '' };
    }),
  );
}

/** Whether Skep already keeps this data in a volume, so that the stopped container's directory is only an old copy. */
export const isSuperseded = (
  { container, target }: ReplacedDirectory,
  deployed: ApplicationSpec | undefined,
): boolean =>
  deployed !== undefined &&
  !container.isRunning &&
  memberFor(deployed, { key: container.service })?.mounts?.find(({ path }) => path === target)?.kind ===
    'volume';

/** @param isCopied the volume is populated from this very directory */
export function refuseReplaced({ container, source, volume }: ReplacedDirectory, isCopied: boolean): void {
  const { name, host, isRunning, isMigrated } = container;
  if (!isCopied)
    throw new SkepError(
      'InvalidStateTransition',
      `container ${name} stores its data in ${source} on ${host}, but volume ${volume} would start without that data`,
      {
        hint: `to migrate it, run 'skep up --take-over' with the admin and console roles, or in the project's directory on ${host}. To continue without the data, add --empty ${volume}`,
      },
    );
  if (isRunning && isMigrated !== true)
    throw new SkepError(
      'InvalidStateTransition',
      `container ${name} is still writing to ${source}, so the copy in volume ${volume} would be incomplete`,
      {
        hint: 'add --take-over to stop it first, or stop it yourself',
      },
    );
}

/** Warns that a deployment without --take-over is separate from the Compose project of the same name. */
export function secondCopyWarnings(
  name: string,
  containers: readonly HostedContainer[],
  isFirstDeployment: boolean,
): string[] {
  return [...Map.groupBy(containers, ({ host }) => host)].flatMap(([host, found]) => {
    const isRunning = found.some((one) => one.isRunning);
    if (!isRunning && !isFirstDeployment) return [];

    const state = isRunning
      ? `Docker Compose is running ${name} on ${host}, and this starts a second copy`
      : `${host} has a stopped Compose project named ${name}, and this deployment may use newer images`;
    const paths = found.flatMap(({ service, anonymous = [] }) =>
      anonymous.map((path) => `${service}:${path}`),
    );
    const data =
      paths.length === 0
        ? ''
        : ` The data in its anonymous volumes (${someOf(paths, 5)}) is not carried over.`;
    return `${state}.${data} To migrate the project instead: skep up --take-over`;
  });
}
