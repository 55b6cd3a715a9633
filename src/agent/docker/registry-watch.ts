/**
 * Asks a registry whether it has a newer image. Docker Hub counts the GET of a manifest as a pull, so this sends only
 * HEAD for manifests, and never asks the engine.
 */
import type { IncomingMessage } from 'node:http';
import { z } from 'zod';
import type { ImageNews, NewsQuestion } from '../../api/images/image-shapes.ts';
import { withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { isLoopback, splitPort } from '../../model/address.ts';
import { registryHostOf, repositoryOf, splitImage } from '../../model/image-name.ts';
import { hasSeries, latestTag, likelyVersions, majorOf } from '../../model/image-series.ts';
import { digestSchema, pauseMaxMs } from '../../model/image-watch.ts';
import type { Source } from '../../model/registry.ts';
import { connectionAdvice } from './docker-errors.ts';
import type { Engine } from './engine.ts';
import { RegistryClient } from './registry-client.ts';
import { loginFor } from './registry-login.ts';
import { nameAt } from './registry-sources.ts';
import { manifestTypes } from './registry-tags.ts';

const requestDeadlineMs = 15_000;
const pageTags = 1_000;
const pagesMax = 50;
const pageMaxChars = 4_000_000;
/** How many version tags are compared with a tag such as `latest`. */
const versionsMax = 10;
/** The pause after a 429 without `Retry-After`. */
const usualPauseMs = 3_600_000;

const pageSchema = z.object({ tags: z.array(z.string()).nullish() });

type Tools = Pick<Engine, 'clock' | 'log'>;

class Refusal extends Error {
  readonly retryAfterMs: number | undefined;

  constructor(what: string, { statusCode = 0, headers }: IncomingMessage, now: number) {
    const reason =
      { 401: ', so it needs a valid login', 429: ', so it wants fewer requests' }[statusCode] ?? '';
    super(`it answers the request for ${what} with HTTP status ${statusCode}${reason}`);
    const said = headers['retry-after'] ?? '';
    const ms = /^\d+$/.test(said) ? Number(said) * 1_000 : Date.parse(said) - now;
    const usual = statusCode === 429 ? usualPauseMs : undefined;
    this.retryAfterMs = ms >= 0 ? Math.min(ms, pauseMaxMs) : usual;
  }
}

/** Tries the mirrors and then the registry, as a pull does. Throws only the reason of the signal. */
export async function imageNews(
  tools: Tools,
  question: NewsQuestion,
  signal: AbortSignal,
): Promise<ImageNews> {
  const { image, sources } = question;
  let news: ImageNews = {};
  for (const source of sources.length > 0 ? sources : [{ host: registryHostOf(image) }]) {
    const { retryAfterMs, ...next } = await askSource(tools, question, source, signal);
    news = { ...next, retryAfterMs: Math.max(retryAfterMs ?? 0, news.retryAfterMs ?? 0) || undefined };
    if (news.failure === undefined) break;
  }
  return news;
}

async function askSource(
  tools: Tools,
  { image, wantsMajor }: NewsQuestion,
  source: Source,
  signal: AbortSignal,
): Promise<ImageNews> {
  const { tag = 'latest' } = splitImage(image);
  const name = nameAt(source, image);
  const host = registryHostOf(name);
  let digest: string | undefined;
  try {
    const { username, password } = source.login ?? (await loginFor(name, tools.log)) ?? {};
    const login = username && password ? { username, password } : undefined;
    // The engine, too, speaks plain HTTP on loopback.
    const plainHttp =
      source.plainHttp ?? (source.ca === undefined && isLoopback(splitPort(host)?.host ?? host));
    const client = new RegistryClient({ host, login, ca: source.ca, plainHttp });
    const repository = new Repository(tools, client, name, signal);
    digest = await repository.digestOf(tag);
    if (hasSeries(tag)) {
      const later = latestTag(tag, await repository.tags());
      if (later === undefined) return { digest };
      return { digest, later: { tag: later, digest: await repository.digestOf(later) } };
    }
    if (!wantsMajor || majorOf(tag) !== undefined) return { digest };
    for (const version of likelyVersions(tag, await repository.tags()).slice(0, versionsMax))
      if ((await repository.digestOf(version)) === digest) return { digest, major: majorOf(version) };
    return { digest };
  } catch (error) {
    signal.throwIfAborted();
    const reason = messageOf(error instanceof AggregateError ? error.errors[0] : error);
    const failure = `${host}: ${connectionAdvice(reason) ?? reason}`.slice(0, 500);
    return { digest, failure, retryAfterMs: error instanceof Refusal ? error.retryAfterMs : undefined };
  }
}

class Repository {
  readonly #tools: Tools;
  readonly #client: RegistryClient;
  readonly #path: string;
  readonly #signal: AbortSignal;

  constructor(tools: Tools, client: RegistryClient, name: string, signal: AbortSignal) {
    this.#tools = tools;
    this.#client = client;
    this.#path = `/v2${repositoryOf(name).replace(/^[^/]+/, '')}`;
    this.#signal = signal;
  }

  digestOf(tag: string): Promise<string> {
    return this.#ask(
      'HEAD',
      `/manifests/${encodeURIComponent(tag)}`,
      `the tag ${tag}`,
      async ({ headers }) => {
        const digest = digestSchema.safeParse(headers['docker-content-digest']).data;
        if (digest === undefined) throw new Error(`it names no digest for the tag ${tag}`);
        return digest;
      },
    );
  }

  async tags(): Promise<string[]> {
    const pages: string[][] = [];
    for (let query: string | undefined = `?n=${pageTags}`; query !== undefined; ) {
      if (pages.length === pagesMax) throw new Error(`its list of tags has more than ${pagesMax} pages`);
      query = await this.#ask('GET', `/tags/list${query}`, 'its list of tags', async (answer) => {
        pages.push(await tagsIn(answer));
        // Only the query counts, so the login never goes to another host.
        return /<[^>?]*(\?[^>]*)>\s*;\s*rel="?next/.exec(String(answer.headers['link']))?.[1];
      });
    }
    return pages.flat();
  }

  #ask<T>(method: string, path: string, what: string, read: (answer: IncomingMessage) => Promise<T>) {
    const { clock } = this.#tools;
    const late = () => new SkepError('Timeout', `it did not answer within ${requestDeadlineMs / 1_000} s`);
    const headers = { accept: method === 'HEAD' ? manifestTypes.join(', ') : 'application/json' };
    return withDeadline(clock, requestDeadlineMs, this.#signal, late, async (signal) => {
      const answer = await this.#client.ask(this.#path + path, { method, headers, signal });
      try {
        if (answer.statusCode !== 200) throw new Refusal(what, answer, clock.now());
        return await read(answer);
      } finally {
        answer.destroy();
      }
    });
  }
}

async function tagsIn(answer: IncomingMessage): Promise<string[]> {
  let text = '';
  for await (const part of answer.setEncoding('utf8')) {
    text += part;
    if (text.length > pageMaxChars) throw new Error('a page of its list of tags is too long');
  }
  try {
    return pageSchema.parse(JSON.parse(text)).tags ?? [];
  } catch {
    throw new Error('its answer is no list of tags');
  }
}
