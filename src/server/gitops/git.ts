/** The Git operations that Git deployments need. */
import type { CheckoutAnswer, CheckoutRequest } from '../../api/gitops/checkout.ts';

export interface Login {
  readonly key?: string | undefined;
  readonly token?: { readonly user: string; readonly value: string } | undefined;
}

export interface Source extends Login {
  readonly url: string;
  readonly branch: string;
  readonly isTag?: boolean | undefined;
  readonly hostKeys: readonly string[];
  readonly ca?: string | undefined;
}

export interface ReadCommit extends CheckoutAnswer {
  readonly commit: string;
  readonly subject: string;
  /** True if `since` is not an ancestor of this commit, for example after a force push. */
  readonly isRewritten: boolean;
}

/** Every call has a deadline, and throws `Unavailable` with the reason if the repository does not respond. */
export interface Git {
  /** Resolves the branch or tag to a commit without fetching. Throws `ResourceNotFound` if it does not exist. */
  headOf(source: Source, signal: AbortSignal): Promise<string>;
  /** Fetches the latest commit and parses its application. Throws `TooLarge` if retrying would not help. */
  read(
    source: Source,
    request: CheckoutRequest,
    since: string | undefined,
    signal: AbortSignal,
  ): Promise<ReadCommit>;
  hostKeysOf(url: string, signal: AbortSignal): Promise<{ key: string; fingerprint: string }[]>;
  /** Generates a private key if none is given. Throws `InvalidRequest` if ssh cannot use the given key. */
  keyPair(
    key: string | undefined,
    comment: string,
    signal: AbortSignal,
  ): Promise<{ key: string; publicKey: string }>;
}
