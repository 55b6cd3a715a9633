/**
 * Loads the certificates for an external etcd from the configured files. They are reloaded on change, so renewal needs
 * no restart.
 */
import { X509Certificate } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import type { Clock } from '../base/clock.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import type { Log } from '../base/log.ts';
import type { StoreCredentials, StoreMaterial } from '../store/etcd/grpc.ts';
import type { AgentConfig } from './core/agent-config.ts';

/** Minimum interval between file checks, since every etcd call requests the credentials. */
const lookEveryMs = 30_000;

type EtcdTlsSettings = NonNullable<AgentConfig['etcdTls']>;

/**
 * Returns undefined for plain HTTP.
 * @throws SkepError `InvalidConfig` if a file is unusable
 */
export function outsideCredentials(
  { etcdTls }: Pick<AgentConfig, 'etcdTls'>,
  { clock, log }: { readonly clock: Clock; readonly log: Log },
): StoreCredentials | undefined {
  if (etcdTls === undefined) return undefined;
  let stamp = stampOf(etcdTls);
  let material = read(etcdTls);
  let lookAt = clock.monotonic() + lookEveryMs;
  return () => {
    if (clock.monotonic() < lookAt) return material;
    lookAt = clock.monotonic() + lookEveryMs;
    try {
      const now = stampOf(etcdTls);
      if (now !== stamp) {
        material = read(etcdTls);
        stamp = now;
        log.info('store.credentials_reread', { files: filesOf(etcdTls) });
      }
    } catch (error) {
      // The files may be in the middle of being replaced. Keep the old certificates and check again soon.
      log.warn('store.credentials_not_reread', { reason: messageOf(error) });
    }
    return material;
  };
}

function read({ caFile, certFile, keyFile }: EtcdTlsSettings): StoreMaterial {
  const rootCertificate = text('etcdTls.caFile', caFile);
  const own =
    certFile === undefined || keyFile === undefined
      ? {}
      : { certChain: text('etcdTls.certFile', certFile), privateKey: text('etcdTls.keyFile', keyFile) };
  checkCertificate('etcdTls.caFile', caFile, rootCertificate);
  if (own.certChain !== undefined && certFile !== undefined)
    checkCertificate('etcdTls.certFile', certFile, own.certChain);
  return { rootCertificate, ...own, verifiesAddress: true };
}

function text(field: string, file: string): Buffer {
  try {
    return readFileSync(file);
  } catch (error) {
    throw new SkepError('InvalidConfig', `${field}: ${file} cannot be read: ${messageOf(error)}`, {
      field,
      hint: 'specify a PEM file that the agent has permission to read',
      cause: error,
    });
  }
}

function checkCertificate(field: string, file: string, pem: Buffer): void {
  try {
    new X509Certificate(pem);
  } catch (error) {
    throw new SkepError('InvalidConfig', `${field}: no certificate found in ${file}`, {
      field,
      hint: 'the file must be in PEM format: -----BEGIN CERTIFICATE-----',
      cause: error,
    });
  }
}

const filesOf = ({ caFile, certFile, keyFile }: EtcdTlsSettings): string[] =>
  [caFile, certFile, keyFile].filter((file) => file !== undefined);

const stampOf = (settings: EtcdTlsSettings): string =>
  filesOf(settings)
    .map((file) => {
      const found = statSync(file, { throwIfNoEntry: false });
      return `${found?.mtimeMs ?? 0}/${found?.ino ?? 0}`;
    })
    .join(' ');
