/** A fake Git branch whose commits hold already parsed applications. */
import { createHash } from 'node:crypto';
import type { CheckoutAnswer, CheckoutRequest } from '../../../src/api/gitops/checkout.ts';
import { SkepError } from '../../../src/base/core/errors.ts';
import { type ApplicationInput, applicationSpecSchema } from '../../../src/model/application.ts';
import type { Git, Source } from '../../../src/server/gitops/git.ts';

type Reader = (request: CheckoutRequest) => Promise<CheckoutAnswer>;
type Content = ApplicationInput | Reader | CheckoutAnswer['findings'] | SkepError;

export class FakeGit implements Git {
  /** The repository's commits, oldest first. */
  readonly commits: { readonly commit: string; readonly subject: string; readonly content: Content }[] = [];
  readonly asked: Source[] = [];
  readonly requests: CheckoutRequest[] = [];
  /** Runs before each response. May throw. */
  delay: ((signal: AbortSignal, source: Source) => Promise<void>) | undefined;
  #count = 0;

  push(content: Content, subject = 'Change it'): string {
    const commit = createHash('sha1')
      .update(String(++this.#count))
      .digest('hex');
    this.commits.push({ commit, subject, content });
    return commit;
  }

  async #head(source: Source, signal: AbortSignal) {
    await this.delay?.(signal, source);
    const head = this.commits.at(-1);
    if (head === undefined)
      throw new SkepError('Unavailable', `the repository has no branch ${source.branch}`);
    return head;
  }

  async headOf(source: Source, signal: AbortSignal): Promise<string> {
    this.asked.push(source);
    return (await this.#head(source, signal)).commit;
  }

  async read(source: Source, request: CheckoutRequest, since: string | undefined, signal: AbortSignal) {
    this.requests.push(request);
    const { content, ...head } = await this.#head(source, signal);
    if (content instanceof SkepError) throw content;
    const isRewritten = since !== undefined && !this.commits.some(({ commit }) => commit === since);
    if (typeof content === 'function') return { ...head, isRewritten, ...(await content(request)) };
    if (Array.isArray(content)) return { ...head, isRewritten, findings: content };
    return { ...head, isRewritten, findings: [], spec: applicationSpecSchema.parse(content) };
  }

  hostKeysOf = async () => [{ key: 'ssh-ed25519 AAAA', fingerprint: 'SHA256:a' }];

  async keyPair(given: string | undefined, comment: string) {
    const key = given ?? `private-${++this.#count}`;
    return { key, publicKey: `ssh-ed25519 ${createHash('sha1').update(key).digest('hex')} ${comment}` };
  }
}
