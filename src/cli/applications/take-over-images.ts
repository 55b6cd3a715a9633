/** Pins a migration to the images of the original containers, and sends those images to the cluster. */

import { hash } from 'node:crypto';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { pullHint, type RunningImage, runningImages, withPins } from '../../compose/take-over/images.ts';
import type { Old } from '../../compose/take-over/old.ts';
import { isBuiltName, repositoryOf, splitImage } from '../../model/image-name.ts';
import type { Cli } from '../session/cli.ts';
import { sendImage } from './build.ts';
import type { Move } from './take-over-facts.ts';

const pushMs = 3_600_000;

export async function keepRunningImages(cli: Cli, move: Move, olds: readonly Old[]): Promise<Move> {
  const { request, flags, hooks } = move;
  const images = request.pull === true ? [] : runningImages(request.spec, olds);
  if (images.length === 0) return move;

  const pins = new Map<string, string>();
  for (const one of images) {
    if (one.isInRegistry) pins.set(one.service, one.id);
    else if (flags.plan !== true)
      pins.set(one.service, await upload(cli, move, one, uploadName(one, images, move.hosted !== undefined)));
  }

  const kept = images.map(({ service, id }) => `${service} (${id.slice(7, 19)})`).join(', ');
  const line = `The migration keeps the current images of ${kept}. To update them afterwards: skep up --pull`;
  return {
    ...move,
    request: {
      ...request,
      ...withPins(request.spec, pins),
      ...(move.hosted && flags.plan && { pendingImages: images.map(({ image }) => image) }),
    },
    hooks: { ...hooks, lines: [line, ...(hooks.lines ?? [])] },
  };
}

/**
 * A migration through the agent builds nothing, so a built image takes the name of the current sources, and is rebuilt
 * only when they change. Other images get a generated tag, because their own would hide later versions in the registry.
 */
function uploadName({ image, id }: RunningImage, all: readonly RunningImage[], isHosted: boolean): string {
  const isAmbiguous = all.some((other) => other.image === image && other.id !== id);
  if (isHosted && isBuiltName(image) && !isAmbiguous) return image;
  return `${splitImage(image).name}:built-${hash('sha256', id).slice(0, 16)}`;
}

async function upload(
  cli: Cli,
  { hosted, request }: Move,
  { service, image, id }: RunningImage,
  name: string,
): Promise<string> {
  const lookUp = () => cli.client.call('getPushedImage', { query: { image: name } }, cli);
  const send = async (): Promise<unknown> => {
    if (hosted === undefined) return await sendImage(cli, id, name);
    cli.note(`Adding the current image of ${service} to the cluster`);
    const params = { id: hosted.host, project: request.spec.name };
    return await cli.client.call(
      'pushComposeImage',
      { params, body: { imageId: id, image: name } },
      { ...cli, deadlineMs: pushMs },
    );
  };

  try {
    // Only a generated tag identifies the image's content.
    if (name === image || (await lookUp()).isOnCells !== true) await send();
    const pushed = await lookUp();
    if (pushed.id !== undefined) return pushed.id;
    throw new Error('the cluster has no record of the upload');
  } catch (error) {
    cli.signal.throwIfAborted();
    // The containerd store cannot export some pulled images. Their digest still identifies the same version.
    const pulled = hosted?.images[id]?.RepoDigests?.find((one) => repositoryOf(one) === repositoryOf(image));
    const { digest } = splitImage(pulled ?? '');
    if (digest !== undefined && error instanceof SkepError && error.code === 'InvalidRequest') {
      cli.warn(
        `Warning: ${error.message}. ${service} keeps that image, but other hosts and restores must pull it from its registry.`,
      );
      return digest;
    }
    throw new SkepError(
      'Unavailable',
      `could not copy the current image of ${service}: ${messageOf(error)}`,
      {
        hint: `try again. ${pullHint}`,
      },
    );
  }
}
