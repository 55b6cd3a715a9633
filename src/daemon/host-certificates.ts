/**
 * This host's certificates at runtime. Renewal replaces them without a restart: listeners are notified, and new
 * connections use the new ones.
 */

import { hash } from 'node:crypto';
import { networkInterfaces } from 'node:os';
import type { TlsMaterial } from '../base/certificates.ts';
import { SkepError } from '../base/core/errors.ts';
import { certificateFacts, certificatesIn } from '../base/node/x509-facts.ts';
import { serialQueue } from '../base/serial-queue.ts';
import { isDue } from '../model/auth.ts';
import type { RenewedTls } from '../server/http/tls-options.ts';
import type { StoreCredentials, StoreMaterial } from '../store/etcd/grpc.ts';
import type { AgentConfig } from './core/agent-config.ts';
import { type HostPki, PkiDirectory, type StoreFiles } from './pki-files.ts';

export class HostCertificates implements RenewedTls {
  readonly #directory: PkiDirectory;
  readonly #listeners = new Set<() => void>();
  #host: HostPki;
  #store: StoreMaterial | undefined;
  #material: TlsMaterial;
  #wanted = 0;
  #confirmed = -1;
  #wake = new AbortController();
  /**
   * Serializes certificate requests, because the cluster identifies this host by its latest key and renewal changes it.
   * `request` must have a deadline.
   */
  readonly requestInTurn = serialQueue();

  constructor(directory: PkiDirectory, host: HostPki) {
    this.#directory = directory;
    this.#host = host;
    this.#store = storeMaterial(host);
    this.#material = { ...host.cluster, shown: host.shown };
  }

  get clusterId(): string {
    return this.#host.clusterId;
  }

  get host(): HostPki {
    return this.#host;
  }

  current(): TlsMaterial {
    return this.#material;
  }

  /** The trust epoch (model/auth.ts) of these certificates. */
  get trust(): number {
    return this.#host.trust ?? 0;
  }

  /** Sets the cluster's trust epoch, which triggers renewal of certificates from an older one. */
  want(epoch: number): void {
    if (epoch <= this.#wanted) return;
    this.#wanted = epoch;
    this.#wake.abort(new SkepError('Cancelled', 'the CAs are being rotated'));
  }

  /** Whether the cluster knows the epoch of these certificates. */
  get isConfirmed(): boolean {
    return this.#wanted === 0 || this.#confirmed >= this.trust;
  }

  confirmed(epoch: number): void {
    this.#confirmed = epoch;
  }

  /** Aborts when a certificate needs early renewal. */
  get woken(): AbortSignal {
    if (this.#wake.signal.aborted) this.#wake = new AbortController();
    return this.#wake.signal;
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Throws `InvalidConfig` on a host that joined as a cell, which has no etcd certificate. */
  readonly storeCredentials: StoreCredentials = () => {
    if (this.#store !== undefined) return this.#store;
    throw new SkepError(
      'InvalidConfig',
      'this host has no etcd certificate because it did not join as a server',
      {
        field: 'server',
        hint: 'set "server: false", or rename the pki directory and rejoin with a server token',
      },
    );
  };

  get storeFiles(): StoreFiles {
    return this.#directory.storeFilesOf(this.#host);
  }

  /** Drops the etcd certificate after a demotion, and triggers renewal to get a cell certificate. */
  forgetStore(): void {
    const { store: _store, storeAuthority: _authority, ...host } = this.#host;
    this.replace(host);
    this.#wake.abort(new SkepError('Cancelled', 'this host is no longer a server'));
  }

  /** Saves the certificates to disk, then starts using them. */
  replace(given: HostPki): void {
    const { refused } = this.#host;
    const host = refused === undefined ? given : { refused, ...given };
    this.#directory.writeHost(host);
    this.#host = host;
    this.#store = storeMaterial(host);
    this.#material = { ...host.cluster, shown: host.shown };
    for (const listener of this.#listeners) listener();
  }

  /** Serials that this server's etcd must reject. Additions take effect when it restarts. */
  get refusedSerials(): readonly string[] {
    return this.#host.refused?.serials ?? [];
  }

  refuse(serials: readonly string[], list: Uint8Array): void {
    const refused = { serials: [...serials], list: Buffer.from(list).toString('base64') };
    this.replace({ ...this.#host, refused });
  }

  /**
   * True if a certificate is past two thirds of its lifetime, its CA is being rotated, or a demoted host still has a
   * server certificate. Based on the saved certificates, so it holds across restarts.
   */
  isDue(now: number): boolean {
    return (
      this.#isLeft ||
      this.#wanted > this.trust ||
      this.#leaves().some(({ notBefore, notAfter }) => isDue(notBefore, notAfter, now))
    );
  }

  get #isLeft(): boolean {
    const { cluster, store } = this.#host;
    return (
      store === undefined && certificateFacts(cluster.certificate).identity?.roles.includes('server') === true
    );
  }

  /** True if the etcd certificate is past two thirds of its lifetime. */
  isStoreDue(now: number): boolean {
    const { store } = this.#host;
    if (store === undefined) return false;
    const { notBefore, notAfter } = certificateFacts(store.certificate);
    return isDue(notBefore, notAfter, now);
  }

  /** When the first certificate expires, in milliseconds since 1970. */
  get endsAt(): number {
    return Math.min(...this.#leaves().map(({ notAfter }) => notAfter));
  }

  /** Whether this host's cluster certificate has expired. */
  hasExpired(now: number): boolean {
    return now >= certificateFacts(this.#host.cluster.certificate).notAfter;
  }

  /** SHA-256 of each valid CA of the cluster, and when the last one expires. */
  get authorities(): { readonly endsAt: number; readonly hashes: readonly string[] } {
    const all = certificatesIn(this.#host.cluster.ca);
    return {
      endsAt: Math.max(...all.map(({ validToDate }) => validToDate.getTime())),
      hashes: all.map(({ raw }) => hash('sha256', raw)),
    };
  }

  #leaves() {
    const { cluster, store } = this.#host;
    return [cluster, ...(store === undefined ? [] : [store])].map(({ certificate }) =>
      certificateFacts(certificate),
    );
  }
}

/** Maximum number of addresses in a certificate. */
const addressesMax = 64;

/**
 * Returns the configured, loopback and interface addresses for this host's certificates. etcd checks a connection's
 * source address against them.
 */
export function hostAddresses({ address }: Pick<AgentConfig, 'address'>): string[] {
  const others = Object.values(networkInterfaces()).flatMap((list) => list ?? []);
  const all = [address, '127.0.0.1', ...others.filter((one) => !one.internal).map((one) => one.address)];
  return [...new Set(all)].slice(0, addressesMax);
}

/** Reads the certificates in the data directory. Undefined without TLS, or before this host has joined. */
export function hostCertificates({ dataDir, insecure }: AgentConfig): HostCertificates | undefined {
  if (insecure) return undefined;
  const directory = new PkiDirectory(dataDir);
  const host = directory.readHost();
  return host === undefined ? undefined : new HostCertificates(directory, host);
}

function storeMaterial({ store }: HostPki): StoreMaterial | undefined {
  if (store === undefined) return undefined;
  const { ca, certificate, key } = store;
  return {
    rootCertificate: Buffer.from(ca),
    certChain: Buffer.from(certificate),
    privateKey: Buffer.from(key),
  };
}
