/** Pulls an image if it is not on this host. agent/images.ts ensures that each image is pulled only once. */

import { addAbortSignal, type Readable } from 'node:stream';
import { promisify } from 'node:util';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { isPodman } from '../../model/engine-name.ts';
import { fullImageName, isExact, repositoryOf, splitImage } from '../../model/image-name.ts';
import { pullBegun } from '../core/pull-progress.ts';
import { causeOf, StartError } from '../core/start-error.ts';
import { copyName } from '../images/core/copy-name.ts';
import type { Runtime } from '../runtime.ts';
import { engineHint } from './docker-errors.ts';
import type { Engine } from './engine.ts';
import { addressText } from './engine.ts';
import { readEngineInfo, syncImages } from './engine-info.ts';
import { jsonLines } from './frames.ts';
import type { ImageAnswer } from './image-description.ts';
import { findImage, idOf } from './image-store.ts';
import { PullWatch, unpackSilenceMs } from './pull-watch.ts';
import { fromSources, type Way } from './registry-sources.ts';

type PullOptions = Parameters<Runtime['ensureImage']>[1];

/**
 * Resolves once the image is present, with its ID if it was pulled.
 * @param onFound receives the inspect result
 * @throws ResourceNotFound, InvalidRequest or Unavailable, with the registry's reason
 */
export async function ensureImage(
  engine: Engine,
  image: string,
  options: PullOptions,
  onFound: (answer: ImageAnswer) => void,
): Promise<string | undefined> {
  const { signal, pull: policy } = options;
  const held = await findImage(engine, image, signal);
  if (held !== undefined) onFound(held);
  if (held !== undefined && (policy !== 'always' || isExact(image))) return undefined;
  if (policy === 'never') throw notHere(image);
  try {
    await pull(engine, image, options);
  } catch (error) {
    // A registry outage must not block recovery.
    if (held === undefined || !(error instanceof StartError && error.retryable)) throw error;
    engine.log.warn('image.not_renewed', { image, reason: error.message });
    return undefined;
  }
  try {
    const pulled = await findImage(engine, image, signal);
    if (pulled !== undefined) onFound(pulled);
    if (pulled === undefined || pulled.Id === held?.Id) return undefined;
    await nameByTag(engine, pulled.Id, image, signal);
    return idOf(pulled.Id);
  } catch (error) {
    // The pull succeeded, so this error is not fatal.
    engine.log.warn('image.not_named', { image, reason: messageOf(error) });
    return undefined;
  }
}

/**
 * A pull by digest leaves the image untagged. Tagging makes it recognisable in lists, and lets the host run it by name
 * during a registry outage. An existing tag is not moved.
 */
async function nameByTag(engine: Engine, id: string, image: string, signal: AbortSignal): Promise<void> {
  const { name, tag, digest } = splitImage(image);
  if (tag === undefined || digest === undefined) return;
  if ((await findImage(engine, `${name}:${tag}`, signal)) !== undefined) return;
  await tagImage(engine, id, `${name}:${tag}`, signal);
}

async function tagImage(engine: Engine, id: string, image: string, signal: AbortSignal): Promise<void> {
  // Podman would prefix a short name with `localhost`.
  const { name: repo, tag = 'latest' } = splitImage(fullImageName(image));
  await engine.call({ what: `tag image ${image}`, signal }, (docker, abortSignal) =>
    docker.getImage(id).tag({ repo, tag, abortSignal }),
  );
}

/** Retags an image that the engine named after the mirror or relay it came from. */
async function rename(engine: Engine, pulledAs: string, image: string, signal: AbortSignal): Promise<void> {
  const { name, digest } = splitImage(image);
  const { Id = pulledAs, RepoDigests } = (await findImage(engine, pulledAs, signal)) ?? {};
  const exact = RepoDigests?.find((one) => repositoryOf(one) === repositoryOf(pulledAs)) ?? '';
  const known = digest ?? splitImage(exact).digest;
  const mark = known && copyName(`${name}@${known}`);
  if (mark !== undefined) await tagImage(engine, Id, mark, signal);
  if (digest === undefined) await tagImage(engine, Id, image, signal);
  await engine
    .call({ what: `remove the tag ${pulledAs}`, signal }, (docker, abortSignal) =>
      docker.getImage(pulledAs).remove({ noprune: true, abortSignal }),
    )
    .catch((error: unknown) => engine.log.warn('image.not_named', { image, reason: messageOf(error) }));
}

function notHere(image: string): StartError {
  const line = 'the image is not on the host, and the pull policy is "never"';
  return new StartError('ResourceNotFound', `cannot use image ${image}: ${line}`, {
    code: 'image-not-found',
    line,
  });
}

/** One line of pull progress. An error means the pull failed despite status 200. Newer engines may omit `error`. */
interface Progress {
  readonly errorDetail?: { readonly message?: string };
  readonly error?: string;
}

async function pull(engine: Engine, image: string, options: PullOptions): Promise<void> {
  const { signal, onProgress } = options;
  const what = `pull image ${image}`;
  engine.log.info('image.pull', { image });
  onProgress?.(pullBegun);
  const { name, tag = 'latest', digest } = splitImage(image);
  let unasked: string | undefined;
  // The image may not need credentials, so try the pull even if no server responds.
  const sources = await options.sources?.().catch((error: unknown) => void (unasked = messageOf(error)));
  try {
    await fromSources(engine, { what, signal, image, sources: sources ?? [] }, async (way) => {
      // Without a tag or a digest, the engine would pull all tags.
      const asked = digest === undefined ? `${way.name}:${tag}` : `${way.name}@${digest}`;
      await download(engine, { ...way, asked, what }, options);
      if (way.name !== name) await rename(engine, asked, image, signal);
    });
  } catch (error) {
    const { code } = causeOf(error);
    if (unasked === undefined || (code !== 'image-login' && code !== 'image-unreachable')) throw error;
    const said = `the host could not fetch the registry's credentials and settings: ${unasked}`;
    throw new StartError('Unavailable', `${messageOf(error)}; ${said}`, { code: 'image-unreachable', said });
  }
  await syncImages(engine, signal);
  engine.log.info('image.pulled', { image });
}

interface Download extends Way {
  readonly asked: string;
  readonly what: string;
}

async function download(
  engine: Engine,
  wanted: Download,
  { signal, onProgress }: PullOptions,
): Promise<void> {
  const { what } = wanted;
  const silence = new AbortController();
  const watch = new PullWatch(engine, (silenceMs) => silence.abort(silent(engine, what, silenceMs)));
  const abortSignal = AbortSignal.any([signal, silence.signal]);
  const take = (line: unknown): void => {
    if (abortSignal.aborted) return;
    const progress = watch.take(line);
    onProgress?.(progress);
  };
  try {
    const stream = await openPull(engine, wanted, abortSignal, take);
    for await (const line of jsonLines(addAbortSignal(abortSignal, stream))) {
      const { error, errorDetail } = line as Progress;
      const failure = errorDetail?.message ?? error;
      if (failure !== undefined) throw new Error(failure);
      take(line);
    }
    abortSignal.throwIfAborted();
  } catch (error) {
    throw abortSignal.aborted ? abortSignal.reason : engine.translate(error, what);
  } finally {
    watch.end();
    silence.abort();
  }
}

async function openPull(
  engine: Engine,
  { asked, what, login, relay }: Download,
  abortSignal: AbortSignal,
  onLine: (line: object) => void,
): Promise<Readable> {
  const call = { what, signal: abortSignal, deadlineMs: unpackSilenceMs };
  const common = { abortSignal, ...(login && { authconfig: login }) };
  if (relay === undefined || !isPodman((await readEngineInfo(engine, abortSignal, true)).name)) {
    const { name: fromImage, tag, digest } = splitImage(asked);
    return (await engine.call(call, (docker) =>
      docker.createImage({ fromImage, tag: digest ?? tag, ...common }),
    )) as Readable;
  }
  // Podman requires TLS even on loopback, except through its native API, which reports no progress.
  relay.watch(onLine);
  const request = {
    method: 'POST',
    path: '/v4.0.0/libpod/images/pull?',
    options: { reference: asked, tlsVerify: false },
  };
  const dialled = { ...request, ...common, isStream: true, statusCodes: { 200: true } };
  return (await engine.call(call, ({ modem }) => promisify(modem.dial.bind(modem))(dialled))) as Readable;
}

function silent(engine: Engine, what: string, silenceMs: number): SkepError {
  const said = `no progress for ${silenceMs / 1_000} s`;
  const help = 'check that this host can reach the registry, or load the image: docker load';
  return new StartError(
    'Unavailable',
    `cannot ${what}: ${said}`,
    { code: 'image-unreachable', said },
    { hint: engineHint(help, addressText(engine.address)) },
  );
}
