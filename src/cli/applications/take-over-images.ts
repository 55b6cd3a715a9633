/** Pins a migration to the images of the original containers, and sends those images to the cluster. */

import { hash } from 'node:crypto';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { pullHint, type RunningImage, runningImages, withPins } from '../../compose/take-over/images.ts';
import type { Old } from '../../compose/take-over/old.ts';
import { repositoryOf, splitImage } from '../../model/image-name.ts';
import type { Cli } from '../cli.ts';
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
    else if (flags.plan !== true) pins.set(one.service, await upload(cli, move, one));
  }

  const kept = images.map(({ service, id }) => `${service} (${id.slice(7, 19)})`).join(', ');
  const line = `The migration keeps the current images of ${kept}. To update them afterwards: skep up --pull`;
  return {
    ...move,
    request: { ...request, ...withPins(request.spec, pins) },
    hooks: { ...hooks, lines: [line, ...(hooks.lines ?? [])] },
  };
}

/** Uses a generated tag, because an image pushed under its own tag would hide later versions in the registry. */
async function upload(
  cli: Cli,
  { hosted, request }: Move,
  { service, image, id }: RunningImage,
): Promise<string> {
  const name = `${splitImage(image).name}:built-${hash('sha256', id).slice(0, 16)}`;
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
    if ((await lookUp()).isOnCells !== true) await send();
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
