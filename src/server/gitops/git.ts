/** What following needs of git. */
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
  /** `true`: the commit `since` is not among those before it, as after a forced push. */
  readonly isRewritten: boolean;
}

/** Each call has a deadline. It throws `Unavailable` with the reason when the repository does not answer. */
export interface Git {
  /** The commit of the branch or tag. It fetches nothing. Throws `ResourceNotFound` when there is no such name. */
  headOf(source: Source, signal: AbortSignal): Promise<string>;
  /** Fetches the newest commit, and reads its application. Throws `TooLarge` when another try would not help. */
  read(
    source: Source,
    request: CheckoutRequest,
    since: string | undefined,
    signal: AbortSignal,
  ): Promise<ReadCommit>;
  hostKeysOf(url: string, signal: AbortSignal): Promise<{ key: string; fingerprint: string }[]>;
  /** Without a private key it makes one. Throws `InvalidRequest` for one that ssh cannot use. */
  keyPair(
    key: string | undefined,
    comment: string,
    signal: AbortSignal,
  ): Promise<{ key: string; publicKey: string }>;
}
