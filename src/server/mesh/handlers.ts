/** Mesh API handlers. Hosts are identified by certificate, so each can change only its own record. */
import { checkClaim, noMesh } from '../../api/mesh/mesh-joining.ts';
import { SkepError } from '../../base/core/errors.ts';
import { remainingAccess } from '../../model/auth.ts';
import type { CellId } from '../../model/ids.ts';
import type { MeshHost } from '../../model/mesh.ts';
import { keyOf, revokedKey } from '../../store/core/keys.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';
import { meshTurn } from './admit.ts';
import { type MeshReports, meshHostsOf, meshListOf } from './reports.ts';

function deskOf({ mesh }: ApiContext): MeshReports {
  if (mesh === undefined) throw noMesh();
  return mesh;
}

function hostOf({ caller }: Call): CellId {
  if (caller?.how === 'certificate') return caller.name as CellId;
  throw new SkepError('Unauthenticated', 'joining the mesh requires a host certificate');
}

const listMeshHosts: Handler<'listMeshHosts'> = async (context, _input, call) => ({
  rows: meshHostsOf(await currentState(context, call.signal)),
});

const syncMesh: Handler<'syncMesh'> = async (context, { body }, call) =>
  await deskOf(context).sync(hostOf(call), body, call.signal);

/** Also creates a missing record, for the first server or a host that joined after the restored backup was taken. */
const setMeshHost: Handler<'setMeshHost'> = async (context, { body }, call) => {
  const { range } = deskOf(context);
  const name = hostOf(call);
  const key = keyOf('meshHost', { name });
  await write(context, call, [key, revokedKey(call.caller?.serial ?? ''), meshTurn], ([record, revoked]) => {
    const revocation = decodeRecord('revoked', revoked);
    if (revocation !== undefined && remainingAccess(revocation, context.clock.now()) === 'nothing')
      throw new SkepError('Unauthorized', `the certificates for ${name} were revoked`);
    const before = decodeRecord('meshHost', record);
    const isStillAsked = before?.needsNewKey === true && before.publicKey === body.publicKey;
    const host: MeshHost = { v: 1, name, range, ...body, ...(isStillAsked && { needsNewKey: true }) };
    checkClaim(host, meshHostsOf(context.replica.state));
    const changes = changesOf(before, host);
    if (changes.length === 0) return { result: undefined };
    const message = `${name} ${changes.join(', and ')}`;
    const line = putEvent(context, call, { type: 'auth.certificate', subject: name, message });
    return { puts: [put(key, host), line], result: undefined };
  });
  return meshListOf(context.replica.state);
};

function changesOf(before: MeshHost | undefined, { address, publicKey, endpoint }: MeshHost): string[] {
  const where = endpoint === undefined ? 'has no endpoint' : `has endpoint ${endpoint}`;
  return [
    ...(before?.address === address ? [] : [`has mesh address ${address}`]),
    ...(before?.publicKey === publicKey ? [] : [`has WireGuard key ${publicKey}`]),
    ...(before?.endpoint === endpoint ? [] : [where]),
  ];
}

const rekeyMeshHost: Handler<'rekeyMeshHost'> = async (context, { params: { name } }, call) => {
  deskOf(context);
  const key = keyOf('meshHost', { name });
  const { revision } = await write(context, call, [key], ([record]) => {
    const host = decodeRecord('meshHost', record);
    if (host === undefined) {
      const hint = "list hosts with 'skep hosts' and 'skep server ls'";
      throw new SkepError('ResourceNotFound', `host ${name} not found in the mesh`, { hint });
    }
    if (host.needsNewKey === true) return { result: undefined };
    const message = `requested a new WireGuard key for ${name}`;
    const line = putEvent(context, call, { type: 'auth.certificate', subject: name, message });
    return { puts: [put(key, { ...host, needsNewKey: true }), line], result: undefined };
  });
  return { revision };
};

export const meshHandlers = { listMeshHosts, syncMesh, setMeshHost, rekeyMeshHost };
