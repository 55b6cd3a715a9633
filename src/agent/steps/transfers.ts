/**
 * Downloads and uploads. Data is staged in a host file, so it is validated before the container or a server receives
 * any.
 */
import { createHash, type Hash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { rm, stat, statfs } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { Readable } from 'node:stream';
import type { Clock } from '../../base/clock.ts';
import { goDuration } from '../../base/core/words.ts';
import { writeDurably } from '../../base/durable.ts';
import type { DownloadStep, UploadStep } from '../../model/step-tree.ts';
import { type Limit, limit } from '../limit.ts';
import { checkArchive, plainTar } from './archive.ts';
import { HttpError, StepError, tooLarge } from './core/step-error.ts';
import { withRemedy } from './core/unpack-error.ts';
import { DownloadCache, type Validators } from './download-cache.ts';
import type { HttpAnswer, SendHttp, StepPlace } from './ports.ts';
import type { Runner } from './runner.ts';

export const transferLimits = {
  /** Maximum concurrent downloads. Uploads have a separate limit of the same size. */
  atOnce: 5,
  /** Keeps one stalled server from occupying every slot. */
  atOnceByServer: 3,
  tries: 3,
  retryMs: 1_000,
  redirects: 5,
  silenceMs: 60_000,
  totalMs: 3_600_000,
  /** The transfer size limit for a container without a disk limit. */
  maxMb: 10_240,
  cacheMb: 2_048,
};

interface Options {
  readonly runner: Pick<Runner, 'call' | 'output'>;
  readonly http: (containerId: string) => SendHttp;
  readonly clock: Clock;
  /** `work` and `cache` must be on the same file system. */
  readonly work: string;
  readonly cache: string;
  readonly limits: typeof transferLimits;
}

interface Transfer extends StepPlace {
  readonly file: string;
  readonly maxBytes: number;
}

/** The server returned a status that may be temporary. */
class BusyError extends StepError {}

const refusal = (url: string, status: number): StepError =>
  new (status >= 500 ? BusyError : StepError)(`${new URL(url).host} responded with status ${status}`);

function validatorsOf({ headers: { etag, 'last-modified': modified } }: HttpAnswer): Validators {
  if (typeof etag === 'string') return { 'if-none-match': etag };
  return typeof modified === 'string' ? { 'if-modified-since': modified } : {};
}

/** Resolves a redirect. Without a checksum, only TLS authenticates the archive, so a downgrade to HTTP is rejected. */
function redirected(url: string, location: string, { checksum }: DownloadStep): string {
  const next = URL.parse(location, url);
  if (next === null) throw new StepError(`${new URL(url).host} redirects to an invalid URL`);
  if (checksum === undefined && new URL(url).protocol === 'https:' && next.protocol !== 'https:')
    throw new StepError(
      `${new URL(url).host} redirects from HTTPS to HTTP, which is allowed only if you specify a checksum`,
    );
  return next.href;
}

/** Verifies a cached copy, because the server would respond with 304 even if it was corrupted on disk. */
async function isSound(transfer: Transfer, { checksum }: DownloadStep): Promise<boolean> {
  try {
    if (checksum === undefined) return Boolean(await checkArchive(transfer));
    const [algorithm = '', wanted] = checksum.toLowerCase().split(':');
    const sum = createHash(algorithm);
    for await (const data of createReadStream(transfer.file, { signal: transfer.signal }))
      sum.update(data as Buffer);
    return sum.digest('hex') === wanted;
  } catch {
    transfer.signal.throwIfAborted();
    return false;
  }
}

export class Transfers {
  readonly #options: Options;
  readonly #cache: DownloadCache;
  readonly #downloads: Limit;
  readonly #uploads: Limit;
  /**
   * Queues per archive, server and container. If several instances need the same archive, only the first downloads it.
   */
  readonly #turns = new Map<string, { readonly turn: Limit; users: number }>();
  #files = 0;

  constructor(options: Options) {
    const { cache, limits, clock } = options;
    this.#options = options;
    this.#cache = new DownloadCache(cache, limits.cacheMb * 2 ** 20, clock);
    this.#downloads = limit(limits.atOnce);
    this.#uploads = limit(limits.atOnce);
  }

  download(place: StepPlace, step: DownloadStep): Promise<number> {
    const key = DownloadCache.keyOf(place.application, step.from, step.checksum);
    return this.#runWithTempFile(place, async (waiting) => {
      const fetch = () =>
        this.#byServer(this.#downloads, step.from, waiting, (one) =>
          this.#tries(one, () => this.#fetch(one, step, key), true),
        );
      await this.#inTurn(key, waiting.signal, fetch);
      const unpack = () => this.#limited(this.#downloads, waiting, (one) => this.#unpack(one, step));
      // Extract one archive at a time, so none can add a symlink after another has checked for them.
      await this.#inTurn(place.containerId, waiting.signal, unpack);
    });
  }

  upload(place: StepPlace, step: UploadStep): Promise<number> {
    const { runner } = this.#options;
    return this.#runWithTempFile(place, (waiting) =>
      this.#byServer(this.#uploads, step.to, waiting, async (transfer) => {
        const sum = createHash('md5');
        await this.#save(transfer, runner.output({ ...transfer, user: step.user }, 'read', step.from), sum);
        if ((await runner.call(transfer, 'claim', `${place.number}`)) !== 'first')
          throw new StepError(
            'the agent or the container engine restarted during the transfer, so the file may not have been delivered',
          );
        const md5 = sum.digest('base64');
        await this.#tries(transfer, () => this.#send(transfer, step, md5), false);
      }),
    );
  }

  /** Returns the size of the file. */
  async #runWithTempFile(place: StepPlace, work: (transfer: Transfer) => Promise<void>): Promise<number> {
    const file = join(this.#options.work, `${++this.#files}`);
    try {
      await work({ ...place, file, maxBytes: (place.diskMb || this.#options.limits.maxMb) * 2 ** 20 });
      return (await stat(file)).size;
    } finally {
      await rm(file, { force: true });
    }
  }

  /** The timeout starts once the transfer gets a slot. */
  #limited(slots: Limit, transfer: Transfer, work: (transfer: Transfer) => Promise<void>): Promise<void> {
    const { clock, limits } = this.#options;
    return slots.run(async () => {
      const late = new AbortController();
      const error = new StepError(`it took longer than ${goDuration(limits.totalMs)}`);
      const timer = clock.after(limits.totalMs, () => late.abort(error));
      await work({ ...transfer, signal: AbortSignal.any([transfer.signal, late.signal]) }).finally(() =>
        timer.cancel(),
      );
    }, transfer.signal);
  }

  #byServer(slots: Limit, url: string, transfer: Transfer, work: (transfer: Transfer) => Promise<void>) {
    const key = `${slots === this.#uploads ? 'to' : 'from'} ${URL.parse(url)?.host}`;
    const limited = () => this.#limited(slots, transfer, work);
    return this.#inTurn(key, transfer.signal, limited, this.#options.limits.atOnceByServer);
  }

  async #inTurn(key: string, signal: AbortSignal, work: () => Promise<void>, atOnce = 1): Promise<void> {
    const queue = this.#turns.get(key) ?? { turn: limit(atOnce), users: 0 };
    this.#turns.set(key, queue);
    queue.users += 1;
    try {
      await queue.turn.run(work, signal);
    } finally {
      if (--queue.users === 0) this.#turns.delete(key);
    }
  }

  /** @param isHarmless whether the request is safe to retry when delivery is uncertain */
  async #tries({ signal }: Transfer, work: () => Promise<void>, isHarmless: boolean): Promise<void> {
    const { clock, limits } = this.#options;
    for (let tries = 1; ; tries++) {
      try {
        return await work();
      } catch (error) {
        const mayPass =
          error instanceof HttpError ? isHarmless || error.kind === 'unsent' : error instanceof BusyError;
        if (!mayPass || tries === limits.tries) throw error;
      }
      await clock.sleep(tries * limits.retryMs, signal);
    }
  }

  /** Contacts the server even for a cached archive, so a cache hit requires the same access as a download. */
  async #fetch(transfer: Transfer, step: DownloadStep, key: string): Promise<void> {
    const { containerId, file, signal } = transfer;
    const { http, limits } = this.#options;
    await rm(file, { force: true });
    const cached = await this.#cache.take(key, file);
    const known = cached && (await isSound(transfer, step)) ? cached : undefined;
    const read = async (url: string, answer: HttpAnswer): Promise<string | Validators | undefined> => {
      const { status, headers } = answer;
      if ([301, 302, 303, 307, 308].includes(status))
        return redirected(url, `${headers['location'] ?? 'http:'}`, step);
      if (known !== undefined && (status === 304 || (status === 200 && step.checksum !== undefined)))
        return undefined;
      if (status !== 200) throw refusal(url, status);
      if (Number(headers['content-length']) > transfer.maxBytes)
        throw tooLarge('its size is', transfer.maxBytes);
      await this.#receive(transfer, answer, step.checksum?.toLowerCase());
      return validatorsOf(answer);
    };
    for (let [url, redirects] = [step.from, 0]; redirects <= limits.redirects; redirects++) {
      const request = {
        url,
        method: 'GET',
        headers: known ?? {},
        silenceMs: limits.silenceMs,
        signal,
      } as const;
      const result = await http(containerId)(request, (answer) => read(request.url, answer));
      if (typeof result === 'string') url = result;
      else if (result === undefined) return;
      else if (step.checksum === undefined && Object.keys(result).length === 0)
        return await this.#cache.remove(key);
      else return await this.#cache.put(key, file, result);
    }
    throw new StepError(`it was redirected more than ${limits.redirects} times`);
  }

  async #receive(transfer: Transfer, { body }: HttpAnswer, checksum: string | undefined): Promise<void> {
    const [algorithm = 'sha256', wanted] = checksum?.split(':') ?? [];
    const sum = createHash(algorithm);
    await this.#save(transfer, body, sum);
    const got = sum.digest('hex');
    if (wanted !== undefined && got !== wanted)
      throw new StepError(`${algorithm} checksum mismatch: got ${got}, expected ${wanted}`);
  }

  /** Limits each transfer to a share of the free space, so transfers do not fill the host's disk. */
  async #save({ file, maxBytes }: Transfer, source: AsyncIterable<Uint8Array>, sum: Hash): Promise<void> {
    const { work, limits } = this.#options;
    const { bavail, bsize } = await statfs(work);
    const roomBytes = (bavail * bsize) / (limits.atOnce + 1);
    const cache = this.#cache;
    async function* bounded(): AsyncGenerator<Uint8Array> {
      let bytes = 0;
      for await (const data of source) {
        bytes += data.length;
        if (bytes > maxBytes) throw tooLarge('its size is', maxBytes);
        if (bytes > roomBytes) {
          await cache.trim(0);
          throw new StepError("not enough free space in the host's data directory");
        }
        sum.update(data);
        yield data;
      }
    }
    await writeDurably(file, bounded());
  }

  async #unpack(transfer: Transfer, { to: given, user }: DownloadStep): Promise<void> {
    const { runner } = this.#options;
    const to = posix.resolve(given);
    const directories = await checkArchive(transfer);
    const owner = await runner.call({ ...transfer, user }, 'directory', to);
    const [, stranger] = /^(\d+):\d+$/.exec(owner) ?? [];
    try {
      if (stranger !== undefined)
        await runner.call({ ...transfer, user: owner.replace(/^\d+/, '0') }, 'give', to, owner);
      // An earlier archive may have left a symlink that escapes the destination. Nothing can escape `/`.
      if (directories.length > 0 && to !== '/') {
        const input = Readable.from(Buffer.from(`${directories.join('\n')}\n`));
        await runner.call({ ...transfer, user, input }, 'links', to);
      }
      await runner.call({ ...transfer, user, input: plainTar(transfer) }, 'unpack', to);
    } catch (error) {
      throw withRemedy(error, to, stranger);
    }
  }

  async #send(
    { containerId, file, signal }: Transfer,
    { to: url, method = 'POST' }: UploadStep,
    md5: string,
  ) {
    const { http, limits } = this.#options;
    const size = `${(await stat(file)).size}`;
    const headers = {
      'content-type': 'application/octet-stream',
      'content-length': size,
      'content-md5': md5,
    };
    await using body = createReadStream(file);
    const request = { url, method, headers, body, silenceMs: limits.silenceMs, signal };
    const status = await http(containerId)(request, async (answer) => answer.status);
    if (status < 200 || status > 299) throw refusal(url, status);
  }
}
