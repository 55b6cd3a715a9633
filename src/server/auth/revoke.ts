/** Lists and revokes certificates. Every server watches for revocations and closes the affected connections. */
import { SkepError } from '../../base/core/errors.ts';
import { type CaSet, type CertificateRecord, remainingAccess, userSchema } from '../../model/auth.ts';
import type { CellId } from '../../model/ids.ts';
import type { Put } from '../../store/bbs.ts';
import { keyOf, revokedKey, userPrefix } from '../../store/core/keys.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { refuseCuttingOff } from '../quorum/core/quorum-refusals.ts';
import { removeServer, seenServers } from '../quorum/servers.ts';
import { put, putEvent, write } from '../write.ts';
import { makerOf } from './issue.ts';
import {
  certificateKey,
  hostKey,
  listedCertificates,
  listRecords,
  memberKey,
  putJson,
  readCaSet,
} from './records.ts';

const isHost = ({ roles }: CertificateRecord): boolean => roles.includes('cell') || roles.includes('server');

export const isOfUser = (record: CertificateRecord, name: string): boolean =>
  record.name === name && !isHost(record);

/** User certificates, including temporary passes (enter.ts). */
export const userCertificatesOf = (records: readonly CertificateRecord[]): readonly CertificateRecord[] =>
  records.filter((record) => !isHost(record));

export function revocationPuts(
  { clock }: Pick<ApiContext, 'clock'>,
  call: Call,
  certificates: readonly CertificateRecord[],
): Put[] {
  return certificates.map(({ serial, name, storeSerial }) => {
    const revocation = { v: 1, serial, name, at: clock.now(), by: call.actor } as const;
    return put(revokedKey(serial), storeSerial === undefined ? revocation : { ...revocation, storeSerial });
  });
}

const listCertificates: Handler<'listCertificates'> = async (context, _input, call) => {
  const certificates = await listedCertificates(context, call.signal);
  const users = await listRecords(context, userPrefix, userSchema, call.signal);
  const authorities = await readCaSet(context, call.signal);
  const { revoked } = await currentState(context, call.signal);
  const renewing = new Set(users.filter(({ renews }) => renews === true).map(({ name }) => name));
  const hash = (pem: string): string => Buffer.from(makerOf(context).certificateHash(pem)).toString('hex');
  const names = authorityNames(authorities, hash);
  const newest = newestOf(certificates);
  const now = context.clock.now();
  const rows = certificates.map((row) => {
    const revocation = revoked.get(row.serial)?.value;
    const isCell = revocation !== undefined && remainingAccess(revocation, now) === 'cell';
    const revokedAt = isCell ? undefined : revocation?.at;
    const renewsAt = row.issuedAt + ((row.notAfter - row.issuedAt) * 2) / 3;
    const isRenewed = isHost(row) || renewing.has(row.name);
    return {
      ...row,
      roles: isCell
        ? row.roles.filter((role) => role !== 'server')
        : row.limit
          ? [row.limit.role]
          : row.roles,
      ...(revokedAt === undefined ? {} : { revokedAt }),
      ...(isRenewed ? { renewsAt } : {}),
      isReplaced: newest.get(holderOf(row)) !== row.serial,
      authorityName: row.authority === undefined ? 'unknown' : (names.get(row.authority) ?? 'previous'),
    } as const;
  });
  return {
    rows: rows.toSorted((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : a.issuedAt - b.issuedAt)),
  };
};

const holderOf = (row: CertificateRecord): string => `${isHost(row) ? 'host' : 'user'}/${row.name}`;

/** The serial number of each holder's newest certificate. */
function newestOf(certificates: readonly CertificateRecord[]): ReadonlyMap<string, string> {
  const ordered = certificates.toSorted((a, b) => a.issuedAt - b.issuedAt);
  return new Map(ordered.map((row) => [holderOf(row), row.serial]));
}

function authorityNames(
  { cluster, other, otherIsOlder }: CaSet,
  hash: (pem: string) => string,
): ReadonlyMap<string, 'current' | 'older' | 'newer'> {
  const signing = hash(cluster.certificate);
  if (other === undefined) return new Map([[signing, 'current']]);
  const [older, newer] = otherIsOlder === true ? [other.cluster, cluster] : [cluster, other.cluster];
  return new Map([
    [hash(older.certificate), 'older'],
    [hash(newer.certificate), 'newer'],
  ]);
}

const revokeCertificates: Handler<'revokeCertificates'> = async (
  context,
  { params: { which }, query: { force } },
  call,
) => {
  const found = (await listedCertificates(context, call.signal)).filter(
    (one) => one.serial === which.toUpperCase() || (one.name === which && isHost(one)),
  );
  const [first] = found;
  if (first === undefined) {
    throw new SkepError('ResourceNotFound', `no certificate found for serial number or host ${which}`, {
      hint: "list certificates with 'skep cert ls'. To revoke a user, run 'skep user revoke NAME'",
    });
  }
  const wasServer = which === first.name && (await removeFromEtcd(context, first.name, force, call));
  const key = hostKey(first.name);
  const serials = found.map(({ serial }) => serial);
  const { revision } = await write(context, call, [key], ([host]) => {
    const isByName = found.some(({ name }) => name === which);
    const newest = host === undefined ? undefined : (JSON.parse(host.value) as { serial?: string }).serial;
    if (isByName && newest !== undefined && !serials.includes(newest)) {
      throw new SkepError(
        'ResourceConflict',
        `${which} renewed its certificate while the revocation was in progress`,
        {
          hint: 'try again',
        },
      );
    }
    const message = `revoked ${serials.length === 1 ? 'certificate' : 'certificates'} ${serials.join(', ')} of ${first.name}`;
    const line = putEvent(context, call, { type: 'auth.certificate', subject: first.name, message });
    const endsHost = newest !== undefined && serials.includes(newest);
    // Rewrite the certificate record, which may already be gone, because a revocation is only cleaned up along with it.
    const expired = found.filter(({ notAfter }) => notAfter < context.clock.now());
    const kept = expired.map((one) => putJson(certificateKey(one.serial), one));
    return {
      puts: [...revocationPuts(context, call, found), ...kept, line],
      deletes: endsHost
        ? [key, memberKey(first.name), keyOf('meshHost', { name: first.name as CellId })]
        : [],
      result: undefined,
    };
  });
  return { revision, serials, wasServer };
};

/**
 * Removes a server from etcd first, because etcd only checks certificates on connect. Throws like `skep server remove`,
 * in which case nothing is revoked.
 */
async function removeFromEtcd(
  context: ApiContext,
  name: CellId,
  force: boolean,
  call: Call,
): Promise<boolean> {
  const members = (await context.members?.list({ signal: call.signal })) ?? [];
  if (!members.some(({ server }) => server === name)) return false;
  if (context.mesh !== undefined)
    refuseCuttingOff(name, (await seenServers(context, context.replica.state, call)).voters);
  await removeServer(context, { params: { server: name }, body: { force } }, call);
  return true;
}

export const revokeHandlers = { listCertificates, revokeCertificates };
