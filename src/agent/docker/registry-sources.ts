/** Points the engine at each mirror of an image and then at its registry, with the right credentials. */
import { withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { registryHostOf, repositoryOf, splitImage } from '../../model/image-name.ts';
import type { Source } from '../../model/registry.ts';
import { causeOf, StartError } from '../core/start-error.ts';
import { connectionAdvice, errorPageText } from './docker-errors.ts';
import type { Engine, EngineCall } from './engine.ts';
import { loginFor, type RegistryLogin, registryOf } from './registry-login.ts';
import type { Relay } from './registry-relay.ts';

const testDeadlineMs = 10_000;

/** How the engine reaches an image at one source. */
export interface Way {
  /** The image name without tag or digest. It differs at a mirror or relay. */
  readonly name: string;
  readonly login: RegistryLogin | undefined;
  readonly relay?: Relay;
}

interface Wanted extends EngineCall {
  readonly image: string;
  /** If empty, only the image's registry is used, with this host's own settings. */
  readonly sources: readonly Source[];
}

const needsRelay = ({ ca, plainHttp }: Source): boolean => ca !== undefined || plainHttp === true;

/** Tries `work` on each source in order until it succeeds. Throws the last source's error. */
export async function fromSources<T>(
  engine: Engine,
  wanted: Wanted,
  work: (way: Way) => Promise<T>,
): Promise<T> {
  const { image, sources, signal } = wanted;
  const [source = { host: registryHostOf(image) }, ...rest] = sources;
  try {
    return await withEitherLogin(engine, wanted, source, work);
  } catch (error) {
    if (rest.length === 0 || signal.aborted || causeOf(error).code === 'disk-full') throw error;
    engine.log.warn('image.mirror_failed', { image, mirror: source.mirror, reason: messageOf(error) });
    return await fromSources(engine, { ...wanted, sources: rest }, work);
  }
}

/**
 * Falls back to the host's credentials. An ECR password expires after 12 hours, but a credential helper always has a
 * fresh one.
 */
async function withEitherLogin<T>(
  engine: Engine,
  wanted: Wanted,
  source: Source,
  work: (way: Way) => Promise<T>,
): Promise<T> {
  try {
    return await fromSource(engine, wanted, source, work);
  } catch (error) {
    if (source.login === undefined || !isRefusal(error)) throw error;
    if ((await loginFor(nameAt(source, wanted.image), engine.log)) === undefined) throw error;
    engine.log.warn('image.login_refused', { image: wanted.image, reason: messageOf(error) });
    return await fromSource(engine, wanted, { ...source, login: undefined }, work).catch((other: unknown) => {
      throw isRefusal(other) ? error : other;
    });
  }
}

export const nameAt = ({ mirror }: Source, image: string): string =>
  mirror === undefined ? splitImage(image).name : movedTo(mirror, image);

async function fromSource<T>(
  engine: Engine,
  { image, what }: Wanted,
  source: Source,
  work: (way: Way) => Promise<T>,
): Promise<T> {
  const name = nameAt(source, image);
  const login: RegistryLogin | undefined = engineLogin(source) ?? (await loginFor(name, engine.log));
  const { username, password } = login ?? {};
  const known = { ...source, login: username && password ? { username, password } : undefined };
  const relay = needsRelay(source) ? await (await import('./registry-relay.ts')).openRelay(known) : undefined;
  try {
    if (relay === undefined) return await work({ name, login });
    return await work({ name: movedTo(relay.host, name), login: engineLogin(relay), relay });
  } catch (error) {
    if (!(error instanceof StartError)) throw error;
    const { code, message, crashCause, hint } = error;
    const failure = relay?.failure();
    if (failure !== undefined && crashCause.code !== 'disk-full') throw unreachable(what, source, failure);
    const real = (text = '') => (relay === undefined ? text : text.replaceAll(relay.host, source.host));
    const cause = { ...crashCause, said: real(crashCause.said) };
    if (!isRefusal(error) || username === undefined)
      throw new StartError(code, real(message), cause, { hint });
    const whose =
      source.login === undefined ? "the host's docker login credentials" : `the credentials of ${username}`;
    const line = `${source.host} rejected ${whose} for this image`;
    throw new StartError(code, `cannot ${what}: ${line}: ${cause.said}`, { ...cause, line }, { hint });
  } finally {
    relay?.close();
  }
}

/** The same repository in another registry. */
const movedTo = (place: string, image: string): string => place + repositoryOf(image).replace(/^[^/]+/, '');

const engineLogin = ({ host, login }: Pick<Source, 'host' | 'login'>) =>
  login && { ...login, serveraddress: registryOf(`${host}/a`) };

/** A rate limit also calls for a login, but does not mean that the credentials were rejected. */
const isRefusal = (error: unknown): boolean =>
  error instanceof StartError && error.crashCause.code === 'image-login' && !error.retryable;

function unreachable(what: string, { host }: Source, failure: unknown): StartError {
  const reason = messageOf(failure instanceof AggregateError ? failure.errors[0] : failure);
  const said = `${host}: ${connectionAdvice(reason) ?? reason}`;
  return new StartError('Unavailable', `cannot ${what}: ${said}`, { code: 'image-unreachable', said });
}

/** Tests a source by connecting as a pull would. Throws `InvalidRequest` if the registry rejects the credentials. */
export async function testSource(engine: Engine, source: Source, signal: AbortSignal): Promise<void> {
  const { host, login } = source;
  const late = () => new SkepError('Timeout', `${host} did not respond within ${testDeadlineMs / 1_000} s`);
  const isIn = await withDeadline(engine.clock, testDeadlineMs, signal, late, (within) =>
    needsRelay(source) ? letsAgentIn(source, within) : letsEngineIn(engine, source, within),
  );
  if (isIn || login === undefined) return;
  const message = `${host} rejected the credentials of ${login.username}. The password is wrong or has expired`;
  throw new SkepError('InvalidRequest', message);
}

async function letsAgentIn(source: Source, signal: AbortSignal): Promise<boolean> {
  const { RegistryClient } = await import('./registry-client.ts');
  try {
    const { statusCode, headers } = (await new RegistryClient(source).ask('/v2/', { signal })).destroy();
    if (statusCode === 401 || statusCode === 403) return false;
    if (statusCode === 200 && !headers['content-type']?.includes('html')) return true;
    throw new Error(errorPageText(statusCode));
  } catch (error) {
    throw unreachable('reach the registry', source, error);
  }
}

async function letsEngineIn(engine: Engine, source: Source, signal: AbortSignal): Promise<boolean> {
  try {
    await engine.call({ what: `log in to ${source.host}`, signal }, (docker, abortSignal) =>
      docker.checkAuth({ ...engineLogin(source), abortSignal }),
    );
    return true;
  } catch (error) {
    if (isRefusal(error)) return false;
    throw error;
  }
}
