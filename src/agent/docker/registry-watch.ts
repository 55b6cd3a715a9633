/**
 * Checks a registry for newer images. Docker Hub counts a manifest GET as a pull, so this sends HEAD and bypasses the
 * engine. The old and new image indexes are fetched only when a tag has moved.
 */

import type { IncomingMessage } from 'node:http';
import { z } from 'zod';
import type { ImageNews, NewsQuestion } from '../../api/images/image-shapes.ts';
import { withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { readJson } from '../../base/core/read-json.ts';
import { retryAfterMs } from '../../base/outgoing/core/retry-after.ts';
import { readBody } from '../../base/outgoing/http.ts';
import { isLoopback, splitPort } from '../../model/address.ts';
import { platformOf, platformText } from '../../model/image-content.ts';
import { registryHostOf, repositoryOf, splitImage } from '../../model/image-name.ts';
import {
  hasSeries,
  highestTag,
  isVersionTag,
  latestTag,
  likelyVersions,
  majorOf,
} from '../../model/image-series.ts';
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
/** Quay returns 100 tags per page, and a repository that tags every commit may have 200,000. */
export const pagesMax = 2_000;
/** Stays below the 2 minutes that the leader waits for the cell. */
export const listMaxMs = 90_000;
const versionTagsMax = 100_000;
const pageMaxBytes = 4_000_000;
/** How many version tags are compared with a tag such as `latest`. */
export const versionsMax = 50;
/** The pause after a 429 without `Retry-After`. */
const usualPauseMs = 3_600_000;

const pageSchema = z.object({ tags: z.array(z.string()).nullish() });
const indexSchema = z.object({
  manifests: z.array(
    z.object({
      digest: z.string(),
      platform: z.object({ os: z.string(), architecture: z.string() }).optional(),
    }),
  ),
});

type Tools = Pick<Engine, 'clock' | 'log'>;

class Refusal extends Error {
  readonly status: number;
  readonly retryAfterMs: number | undefined;

  constructor(what: string, { statusCode = 0, headers }: IncomingMessage, now: number) {
    const reason = { 401: ' (valid credentials required)', 429: ' (rate limit exceeded)' }[statusCode] ?? '';
    super(`the request for ${what} failed with HTTP status ${statusCode}${reason}`);
    this.status = statusCode;
    const ms = retryAfterMs(headers['retry-after'], now);
    const usual = statusCode === 429 ? usualPauseMs : undefined;
    this.retryAfterMs = ms === undefined ? usual : Math.min(ms, pauseMaxMs);
  }
}

/** Tries the mirrors and then the registry, as a pull does. Throws only if the signal aborts. */
export async function imageNews(
  tools: Tools,
  question: NewsQuestion,
  signal: AbortSignal,
): Promise<ImageNews> {
  const { image, sources } = question;
  let news: ImageNews = {};
  for (const source of sources.length > 0 ? sources : [{ host: registryHostOf(image) }]) {
    const { retryAfterMs: pauseMs, ...next } = await askSource(tools, question, source, signal);
    news = { ...next, retryAfterMs: Math.max(pauseMs ?? 0, news.retryAfterMs ?? 0) || undefined };
    if (news.failure === undefined) break;
  }
  return news;
}

async function askSource(
  tools: Tools,
  question: NewsQuestion,
  source: Source,
  signal: AbortSignal,
): Promise<ImageNews> {
  const { image, wantsMajor } = question;
  const { tag = 'latest' } = splitImage(image);
  const name = nameAt(source, image);
  const host = registryHostOf(name);
  const news: ImageNews = {};
  try {
    const { username, password } = source.login ?? (await loginFor(name, tools.log)) ?? {};
    const login = username && password ? { username, password } : undefined;
    // The engine also uses plain HTTP on loopback.
    const plainHttp =
      source.plainHttp ?? (source.ca === undefined && isLoopback(splitPort(host)?.host ?? host));
    const client = new RegistryClient({ host, login, ca: source.ca, plainHttp });
    const repository = new Repository(tools, client, name, signal);
    news.digest = await repository.digestOf(tag).catch(async (error: unknown) => {
      // Some registries delete a version when the next is published.
      if (error instanceof Refusal && error.status === 404 && hasSeries(tag))
        news.later = (await otherVersions(repository, tag)).later;
      throw error;
    });
    news.sameAs = await sameImages(repository, news.digest, question);
    if (hasSeries(tag)) return { ...news, ...(await otherVersions(repository, tag)) };
    if (!wantsMajor || majorOf(tag) !== undefined) return news;
    for (const version of likelyVersions(tag, await repository.versionTags()).slice(0, versionsMax))
      if ((await repository.digestOf(version)) === news.digest) return { ...news, major: majorOf(version) };
    return news;
  } catch (error) {
    signal.throwIfAborted();
    const reason = messageOf(error instanceof AggregateError ? error.errors[0] : error);
    const failure = `${host}: ${connectionAdvice(reason) ?? reason}`.slice(0, 500);
    return { ...news, failure, retryAfterMs: error instanceof Refusal ? error.retryAfterMs : undefined };
  }
}

async function otherVersions(repository: Repository, tag: string): Promise<ImageNews> {
  const tags = await repository.versionTags();
  const later = latestTag(tag, tags);
  if (later === undefined) return { highestTag: highestTag(tag, tags) };
  return { later: { tag: later, digest: await repository.digestOf(later) } };
}

/**
 * A tag's digest also changes when the image for a platform that no cell uses changes. If unsure, treat the images as
 * different.
 */
async function sameImages(
  repository: Repository,
  digest: string,
  { running = [], platforms = [] }: NewsQuestion,
): Promise<string[] | undefined> {
  const others = running.filter((one) => one.digest !== digest && one.differsFrom !== digest);
  if (others.length === 0 || !repository.indexes.has(digest)) return undefined;
  const imagesOf = (index: string) =>
    repository.imagesIn(index, platforms).then(
      (all) => all.join(),
      () => '',
    );
  const images = await imagesOf(digest);
  const same: string[] = [];
  for (const other of new Set(others.map((one) => one.digest)))
    if (images !== '' && (await imagesOf(other)) === images) same.push(other);
  return same;
}

class Repository {
  /** The digests from `digestOf` that refer to a multi-platform index. */
  readonly indexes = new Set<string>();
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
        if (digest === undefined) throw new Error(`the registry returned no digest for the tag ${tag}`);
        if (/index|list/.test(headers['content-type'] ?? '')) this.indexes.add(digest);
        return digest;
      },
    );
  }

  async imagesIn(index: string, platforms: readonly string[]): Promise<string[]> {
    const what = 'list of platforms';
    const { manifests } = await this.#ask('GET', `/manifests/${index}`, `a ${what}`, (answer) =>
      readAs(indexSchema, what, answer),
    );
    return manifests
      .filter(
        ({ platform }) =>
          !platform || platforms.includes(platformText(platformOf(platform.os, platform.architecture))),
      )
      .map(({ digest }) => digest)
      .sort();
  }

  async versionTags(): Promise<string[]> {
    const { clock } = this.#tools;
    const end = clock.monotonic() + listMaxMs;
    const versions = new Set<string>();
    for (let query: string | undefined = `?n=${pageTags}`, pages = 0; query !== undefined; pages++) {
      if (pages === pagesMax || versions.size > versionTagsMax || clock.monotonic() > end)
        throw new Error(
          `the repository's tag list is too long: Skep stopped after ${pages} pages. Watch a floating tag instead, such as 17`,
        );
      query = await this.#ask('GET', `/tags/list${query}`, 'its list of tags', async (answer) => {
        const { tags } = await readAs(pageSchema, 'list of tags', answer);
        for (const tag of tags ?? []) if (isVersionTag(tag)) versions.add(tag);
        // Use only the link's query, so credentials are never sent to another host.
        return /<[^>?]*(\?[^>]*)>\s*;\s*rel="?next/.exec(String(answer.headers['link']))?.[1];
      });
    }
    return [...versions];
  }

  #ask<T>(method: string, path: string, what: string, read: (answer: IncomingMessage) => Promise<T>) {
    const { clock } = this.#tools;
    const late = () => new SkepError('Timeout', `no response within ${requestDeadlineMs / 1_000} s`);
    const headers = {
      accept: path.startsWith('/manifests/') ? manifestTypes.join(', ') : 'application/json',
    };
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

async function readAs<T>(schema: z.ZodType<T>, what: string, answer: IncomingMessage): Promise<T> {
  const { text, isCut } = await readBody(answer, pageMaxBytes);
  if (isCut) throw new Error(`a page of its ${what} is too long`);
  const value = readJson(schema, text);
  if (value === undefined) throw new Error(`its response is not a valid ${what}`);
  return value;
}
