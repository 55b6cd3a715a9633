/** Lists the peers that host firewalls must allow. */
import { SkepError } from '../../base/core/errors.ts';
import { splitPort } from '../../model/address.ts';
import { ipAddress } from '../../model/ip.ts';
import { memberPrefix } from '../../store/core/keys.ts';
import { currentState, type Handler } from '../context.ts';
import { meshHostsOf } from '../mesh/reports.ts';

const hostOf = (address = ''): string => splitPort(address)?.host ?? '';

/** A host missing from this list gets locked out, so the request fails if the replica may be stale. */
const listPeers: Handler<'listPeers'> = async (context, _input, { signal }) => {
  const { records } = await context.bbs.list(memberPrefix, { signal });
  const state = await currentState(context, signal);
  const { staleReason } = context.replica;
  if (staleReason !== '')
    throw new SkepError('Unavailable', staleReason ?? 'the cluster state has not been loaded yet');
  const inMesh = meshHostsOf(state).map(({ name, endpoint }) => [name, hostOf(endpoint)] as const);
  const plain = [
    ...records.map(({ key }) => [key.slice(memberPrefix.length), ''] as const),
    ...[...state.servers].map(([name, { value }]) => [name, hostOf(value.apiAddress)] as const),
    ...[...state.cells].map(([name, { value }]) => [name, value.address] as const),
  ];
  const hosts = new Map<string, string>(inMesh.length > 0 ? inMesh : plain);
  const rows = [...hosts].map(([name, address]) => ({ name, address: ipAddress(address) }));
  return { rows, epoch: state.restored?.value.at ?? 0 };
};

export const peerHandlers = { listPeers };
