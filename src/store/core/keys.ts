/** All keys of the store, most of them from the paths in kinds.ts. No other file builds keys. */
import type { CellId, ProcessGuid, TaskGuid } from '../../model/ids.ts';
import { fullImageName } from '../../model/image-name.ts';
import type { SecretId } from '../../model/secret-use.ts';
import type { VolumeId } from '../../model/volume-use.ts';
import { isField, type KeyFields, type KindWith, kindRows } from './kinds.ts';

/** Every key begins with this. The version is that of the key layout; each record has its own version. */
export const root = '/skep/v1/';

/** An instance can have three records at once, each under its own key. */
export type ActualSlot = 'ordinary' | 'suspect' | 'evacuating';

export type Key =
  | { [K in KindWith<'path'>]: { readonly kind: K } & KeyFields<K> }[KindWith<'path'>]
  | { readonly kind: 'actual'; readonly guid: ProcessGuid; readonly index: number; readonly slot: ActualSlot }
  | { readonly kind: 'route'; readonly name: string }
  | { readonly kind: 'secret'; readonly id: SecretId }
  | { readonly kind: 'event'; readonly id: string };

export type KeyOf<K extends Key['kind']> = Extract<Key, { kind: K }>;

/** Path segments by record kind. */
const partsOf = new Map<string, readonly string[]>(
  Object.entries(kindRows).flatMap(([kind, { path }]) =>
    path === undefined ? [] : [[kind, path.split('/')]],
  ),
);
const byFirstPart = Map.groupBy(partsOf, ([, parts]) => parts[0]);

/** The key of a record, such as `keyOf('task', { guid })`. */
export function keyOf<K extends KindWith<'path'>>(kind: K, fields: KeyFields<K>): string {
  const values = fields as Readonly<Record<string, string | number>>;
  return (
    root +
    partsOf
      .get(kind)
      ?.map((part) => (isField(part) ? values[part.slice(1)] : part))
      .join('/')
  );
}

/** LRP and instance keys are built directly for speed, because each brain pass needs many. */
export const desiredKey = (guid: ProcessGuid): string => `${root}desired/${guid}`;

export const definitionKey = (guid: ProcessGuid, number: number): string =>
  keyOf('definition', { guid, number });

export function actualKey(guid: ProcessGuid, index: number, slot: ActualSlot = 'ordinary'): string {
  return `${root}actual/${guid}/${index}${slot === 'ordinary' ? '' : `/${slot}`}`;
}

export const rolloutKey = (guid: ProcessGuid): string => keyOf('rollout', { guid });
/** The addresses of an LRP. */
export const serviceKey = (guid: ProcessGuid): string => keyOf('service', { guid });
export const publicAddressesKey = keyOf('publicAddresses', {});
export const routeKey = (name: string): string => `${root}route/${name}`;
export const edgeSettingsKey = keyOf('edgeSettings', {});
export const taskKey = (guid: TaskGuid): string => keyOf('task', { guid });
export const secretKey = ({ kind, name }: SecretId): string => `${root}${kind}/${name}`;
export const fileContentPrefix = `${root}content/`;
/** `parseKey` ignores these keys, so replicas never hold the values. */
export const secretValueKey = ({ kind, name }: SecretId, version: number): string =>
  kind === 'secret' ? sealedKey(kind, `${name}/${version}`) : `${fileContentPrefix}${name}/${version}`;
export const volumeKey = ({ domain, name }: VolumeId): string => keyOf('volume', { domain, name });
export const discardKey = (cellId: CellId, id: string): string => keyOf('discard', { cellId, id });
export const presenceKey = (cellId: CellId): string => keyOf('presence', { cellId });
export const cellSpecKey = (cellId: CellId): string => keyOf('cellSpec', { cellId });
export const applicationKey = (name: string): string => keyOf('application', { name });
export const revisionPrefix = `${root}revision/`;
/** `parseKey` ignores these keys. Servers read revisions on demand. */
export const revisionKey = (name: string, number: number): string => `${revisionPrefix}${name}/${number}`;
export const domainKey = (name: string): string => keyOf('domain', { name });
/** `parseKey` ignores these keys. Servers read them when a cell pulls an image. */
export const registryPrefix = `${root}registry/`;
/** Escapes "/", which introduces the version in a sealed value's key. */
const placeName = (place: string): string => place.replaceAll('/', '%2F');
export const registryKey = (place: string): string => `${registryPrefix}${placeName(place)}`;
export const loginKey = (place: string): string => sealedKey('login', placeName(place));
export const routeCertificateKey = (name: string): string => keyOf('routeCertificate', { name });
export const httpsSettingsKey = keyOf('httpsSettings', {});
export const leaderKey = keyOf('leader', {});
export const settingsKey = keyOf('settings', {});
export const rosterKey = keyOf('roster', {});
export const rebalanceKey = keyOf('rebalance', {});
export const restoredKey = keyOf('restored', {});
export const recoveryKey = keyOf('recovery', {});
export const quorumKey = keyOf('quorum', {});
/** These two exist only after a restore: see model/restored.ts. */
export const strayPrefix = `${root}stray/`;
export const straysKey = (cellId: CellId): string => keyOf('strays', { cellId });
export const strayEndKey = (guid: ProcessGuid): string => keyOf('strayEnd', { guid });
export const serverPrefix = `${root}server/`;
export const cellPrefix = `${root}cell/`;
export const serverKey = (server: string): string => keyOf('server', { server });

/** Certificates, tokens and users. The replica reads only the revocations: `parseKey` does not know the other keys. */
export const caSetKey = `${root}auth/ca`;
export const tokenPrefix = `${root}auth/token/`;
export const userPrefix = `${root}auth/user/`;
/** The newest certificate of each host, by name. */
export const hostPrefix = `${root}auth/host/`;
/** Empty marker keys for the hosts that have not been removed or forgotten. Older releases do not write them. */
export const memberPrefix = `${root}auth/member/`;
export const certificatePrefix = `${root}auth/certificate/`;
export const revokedKey = (serial: string): string => keyOf('revoked', { serial });

/** The progress of a CA rotation. Every server watches it. */
export const trustKey = keyOf('trust', {});
/** Each host's confirmation of the rotation, by host name. */
export const trustConfirmationPrefix = `${root}auth/confirmed/`;
/** A leased lock that lets only one server restart its etcd at a time. */
export const etcdTurnKey = `${root}auth/etcd-turn`;

/** The keys that encrypt secrets, wrapped for each server. */
export const keyringKey = `${root}auth/keyring`;
/** Values that the vault has encrypted. `parseKey` does not know these keys, so no replica holds them. */
export const sealedPrefix = `${root}sealed/`;
/** @param name may have several parts, such as `NAME/VERSION` */
export const sealedKey = (
  kind:
    | 'secret'
    | 'login'
    | 'certificate'
    | 'authority'
    | 'backup'
    | 'restore'
    | 'dns'
    | 'alert'
    | 'sink'
    | 'git',
  name: string,
): string => `${sealedPrefix}${kind}/${name}`;
/** The DNS provider for wildcard certificate challenges, with its token. */
export const dnsProviderKey = sealedKey('dns', 'provider');
/** The target, password and keys of a volume's backups, or of another repository during a restore from it. */
export const backupKeysKey = (kind: 'backup' | 'restore', { domain, name }: VolumeId): string =>
  sealedKey(kind, `${domain}:${name}`);
export const clusterBackupKey = keyOf('clusterBackup', {});
/** Credentials for the cluster backup target. Cannot collide with a volume's key, which contains ":". */
export const clusterBackupKeysKey = sealedKey('backup', 'target');

/** A marker that copy-check.ts writes to trigger a watch event. `parseKey` ignores it. */
export const markKey = `${root}mark`;

/**
 * A marker written when claiming a name or port, so that concurrent claims conflict. Names hash to a fixed set of keys,
 * which never need cleanup. `parseKey` ignores them.
 */
export function turnKey(name: string): string {
  let hash = 0;
  for (let at = 0; at < name.length; at++) hash = (hash * 31 + name.charCodeAt(at)) % 61;
  return `${root}turn/${hash}`;
}

export const pushedImagePrefix = `${root}image/`;
/** The image pushed under a name. `parseKey` ignores these keys. */
export const pushedImageKey = (image: string, application?: string): string =>
  `${pushedImagePrefix}${application === undefined ? '' : `@${application}/`}${fullImageName(image)}`;

export const eventPrefix = `${root}event/`;

/** Event ids sort by time: 13 digits of milliseconds, then a unique part. */
export function eventKey(at: number, unique: string): string {
  return `${eventPrefix}${String(Math.floor(at)).padStart(13, '0')}-${unique}`;
}

/** Returns undefined for keys that the replica does not track. */
export function parseKey(key: string): Key | undefined {
  if (!key.startsWith(root)) return undefined;
  if (key.startsWith(actualPrefix)) return parseActual(key);
  const parts = key.slice(root.length).split('/');
  for (const [kind, path] of byFirstPart.get(parts[0]) ?? []) {
    const found = matching(kind, path, parts);
    if (found !== undefined) return found;
  }
  return parseWithoutPath(parts);
}

function matching(kind: string, path: readonly string[], parts: readonly string[]): Key | undefined {
  if (path.length !== parts.length) return undefined;
  const key: Record<string, string | number> = { kind };
  for (const [at, wanted] of path.entries()) {
    const part = parts[at] ?? '';
    if (wanted.startsWith(':') && part !== '') key[wanted.slice(1)] = part;
    else if (wanted.startsWith('#') && /^[1-9]\d{0,8}$/.test(part)) key[wanted.slice(1)] = Number(part);
    else if (isField(wanted) || part !== wanted) return undefined;
  }
  return key as Key;
}

/**
 * Parses the irregular keys: route names may contain slashes, secrets and files share a kind, and events do not store
 * their ID.
 */
function parseWithoutPath([first, ...rest]: readonly string[]): Key | undefined {
  const [name] = rest;
  if (!name) return undefined;
  if (first === 'route') return { kind: first, name: rest.join('/') };
  if (rest.length > 1) return undefined;
  if (first === 'secret' || first === 'file') return { kind: 'secret', id: { kind: first, name } };
  return first === 'event' ? { kind: first, id: name } : undefined;
}

const actualPrefix = `${root}actual/`;

/** Parses without splitting the key, because there are hundreds of thousands of these. */
function parseActual(key: string): Key | undefined {
  const guidEnd = key.indexOf('/', actualPrefix.length);
  if (guidEnd <= actualPrefix.length) return undefined;
  const indexEnd = key.indexOf('/', guidEnd + 1);
  const index = key.slice(guidEnd + 1, indexEnd < 0 ? undefined : indexEnd);
  if (!/^(0|[1-9]\d{0,8})$/.test(index)) return undefined;
  const slot = indexEnd < 0 ? 'ordinary' : key.slice(indexEnd + 1);
  if (indexEnd >= 0 && slot !== 'suspect' && slot !== 'evacuating') return undefined;
  const guid = key.slice(actualPrefix.length, guidEnd) as ProcessGuid;
  return { kind: 'actual', guid, index: Number(index), slot: slot as ActualSlot };
}
