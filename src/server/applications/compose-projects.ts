/** Lets `skep up --take-over` work on a Compose project through its host's agent. */

import { containerStopMs, projectInspectionMs } from '../../api/applications/compose-projects.ts';
import { SkepError } from '../../base/core/errors.ts';
import { imageToRun, repositoryOf } from '../../model/image-name.ts';
import { outdatedMember, refuseOutdated } from '../../store/core/version-gate.ts';
import { admitProjectAccess } from '../access/compose-projects.ts';
import { askCell } from '../ask-cell.ts';
import type { ApiContext, Handler } from '../context.ts';
import { earlyPullTimeoutMs } from '../images/early-pull.ts';
import { pushFromCell } from '../images/push.ts';
import { readPushed } from '../images/pushed.ts';
import { sourcesOf } from '../images/registry-sources.ts';
import { hostPathsOf } from '../updates/prepare-cell.ts';
import { prepareFor } from './prepare-for.ts';

const inspectDeadlineMs = 60_000;

const inspectComposeProject: Handler<'inspectComposeProject'> = async (context, { params }, call) => {
  const { id, project } = params;
  await admitProjectAccess(context, call, params, 'its configuration and environment');
  refuseOutdated(outdatedMember(context.replica.state), 'a migration from Compose');
  return await askCell(
    context,
    id,
    'inspectProject',
    { project, findsData: true },
    call.signal,
    projectInspectionMs,
  );
};

const setComposeContainers: Handler<'setComposeContainers'> = async (context, { params, body }, call) => {
  const { id, project } = params;
  const changes = body.containers.map(
    (one) => `to ${one.shouldRun ? 'start' : 'stop'} ${one.id.slice(0, 12)}`,
  );
  await admitProjectAccess(context, call, params, changes.join(', '));
  return await askCell(context, id, 'setContainers', { project, ...body }, call.signal, containerStopMs);
};

const pushComposeImage: Handler<'pushComposeImage'> = async (context, { params, body }, call) => {
  const { id, project } = params;
  await admitProjectAccess(context, call, params, `a copy of image ${body.imageId.slice(7, 19)}`);

  const { containers } = await askCell(
    context,
    id,
    'inspectProject',
    { project },
    call.signal,
    inspectDeadlineMs,
  );
  if (!containers.some(({ Image }) => Image === body.imageId))
    throw new SkepError('ResourceNotFound', `Compose project ${project} does not use image ${body.imageId}`);
  await pushFromCell(context, call, id, body.imageId, body.image);
  return {};
};

const prepareApplication: Handler<'prepareApplication'> = async (context, { params, body }, call) => {
  const { signal } = call;
  const { state, services } = await prepareFor(
    context,
    params.name,
    { ...body, releasesPortsOn: body.preferredHost },
    call,
  );

  for (const { name, action, next } of services) {
    if (next === undefined || action === 'keep') continue;
    const images = await Promise.all(
      [next, ...(next.sidecars ?? [])].map(async (one) => ({
        image: imageToRun(one),
        pull: one.pull,
        sources: await sourcesOf(context, repositoryOf(one.image), signal),
      })),
    );
    const { domain, networks, innerNetworks, networkMode } = next;
    const needs = {
      images: await withoutPushed(context, images, signal),
      hostPaths: hostPathsOf(state, next),
      ...(networkMode === undefined && { network: { domain, networks, innerNetworks } }),
    };
    const { failure } = await askCell(
      context,
      body.preferredHost,
      'prepare',
      needs,
      signal,
      earlyPullTimeoutMs,
    );
    if (failure !== undefined)
      throw new SkepError(
        'InvalidStateTransition',
        `${name} cannot start on ${body.preferredHost}: ${failure}`,
      );
  }
  return {};
};

/** A host may copy a pushed image only once a workload there uses it. */
async function withoutPushed<T extends { image: string }>(
  { bbs }: ApiContext,
  images: readonly T[],
  signal: AbortSignal,
): Promise<T[]> {
  const pushed = await readPushed(
    bbs,
    images.map(({ image }) => image),
    signal,
  );
  return images.filter((_image, at) => pushed[at] === undefined);
}

export const composeProjectHandlers = {
  inspectComposeProject,
  setComposeContainers,
  pushComposeImage,
  prepareApplication,
};
