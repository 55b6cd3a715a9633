/** Adds, lists and removes floating IPs. */

import { SkepError } from '../../base/core/errors.ts';
import { outerOf } from '../../model/address.ts';
import { publicAddressesMax, type WantedAddress } from '../../model/public-address.ts';
import { defaultServiceRange } from '../../model/service.ts';
import { edgeHosts } from '../../store/core/edge-hosts.ts';
import { publicAddressesKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { askCells, toEach } from '../ask-cell.ts';
import { type ApiContext, currentState, type Handler } from '../context.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';
import { addressViews, removedAddresses } from './addresses.ts';
import { addressRefusal, freeRouterId } from './core/public-addresses.ts';

const checkDeadlineMs = 5_000;

const listAddresses: Handler<'listAddresses'> = async (context, _input, call) => {
  const state = await currentState(context, call.signal);
  return { rows: addressViews(state), removed: removedAddresses(state) };
};

const addAddress: Handler<'addAddress'> = async (context, { params: { address }, body }, call) => {
  const state = await currentState(context, call.signal);
  refuseTaken(state, address);
  const wanted = { address, interface: body.interface };
  const isKnown = state.edge.addresses?.value.all.some((one) => one.address === address);
  if (!isKnown && !body.force) await askEdgeHosts(context, state, wanted, call.signal);
  const { revision } = await write(context, call, [publicAddressesKey], ([record]) => {
    const all = decodeRecord('publicAddresses', record)?.all ?? [];
    const same = all.find((one) => one.address === address);
    if (same !== undefined) {
      if (same.interface === wanted.interface) return { result: undefined };
      throw new SkepError(
        'ResourceConflict',
        `floating IP ${address} already exists with a different interface setting`,
        {
          hint: `to change the interface, first run: skep address rm ${address}`,
        },
      );
    }
    if (all.length >= publicAddressesMax) {
      const hint =
        'a single floating IP can serve all routes. To remove a floating IP: skep address rm ADDRESS';
      throw new SkepError('InvalidRequest', `a cluster can have at most ${publicAddressesMax} floating IPs`, {
        hint,
      });
    }
    const added = {
      ...wanted,
      routerId: freeRouterId(address, all),
      at: context.clock.now(),
      by: call.actor,
    };
    const line = putEvent(context, call, { type: 'address.changed', subject: address, message: 'added' });
    return { puts: [put(publicAddressesKey, { v: 1, all: [...all, added] }), line], result: undefined };
  });
  return { revision };
};

const removeAddress: Handler<'removeAddress'> = async (context, { params: { address } }, call) => {
  const { revision } = await write(context, call, [publicAddressesKey], ([record]) => {
    const before = decodeRecord('publicAddresses', record)?.all ?? [];
    const all = before.filter((one) => one.address !== address);
    if (all.length === before.length) {
      const hint = "list floating IPs with 'skep address ls'";
      throw new SkepError('ResourceNotFound', `floating IP ${address} not found`, { hint });
    }
    const line = putEvent(context, call, { type: 'address.changed', subject: address, message: 'removed' });
    if (all.length === 0) return { puts: [line], deletes: [publicAddressesKey], result: undefined };
    return { puts: [put(publicAddressesKey, { v: 1, all }), line], result: undefined };
  });
  return { revision };
};

function refuseTaken({ cells, servers, settings }: ClusterState, address: string): void {
  const owners = new Map<string, string>();
  for (const [name, { value }] of servers) owners.set(value.apiAddress.replace(/:\d+$/, ''), name);
  for (const [name, { value }] of cells) owners.set(value.address, name).set(outerOf(value), name);
  const refusal = addressRefusal(address, settings?.value.serviceRange ?? defaultServiceRange, owners);
  const hint = "choose an unused address on the edge hosts' network";
  if (refusal !== undefined) throw new SkepError('InvalidRequest', refusal, { hint });
}

/** Checks that the address is unused, since a typo could take over another machine's address and cut it off. */
async function askEdgeHosts(
  context: ApiContext,
  state: ClusterState,
  wanted: WantedAddress,
  signal: AbortSignal,
): Promise<void> {
  const hosts = edgeHosts(state).filter((host) => state.cells.has(host));
  if (hosts.length === 0) {
    throw new SkepError('InvalidStateTransition', `no edge host is available for ${wanted.address}`, {
      hint: 'edge hosts require service networking. To check a host, log in to it and run: skep doctor',
    });
  }
  const { answers, silent } = await askCells(
    context,
    'address',
    toEach(hosts, { wanted }),
    signal,
    checkDeadlineMs,
  );
  const [refusal] = [
    ...answers.flatMap(({ cellId, answer: { obstacle } }) =>
      obstacle ? `cannot assign ${wanted.address} to ${cellId}: ${obstacle}` : [],
    ),
    ...silent.map(({ cellId, why }) => `${cellId} cannot check ${wanted.address}: ${why}`),
  ];
  const hint =
    'nothing was changed. If you are sure that the address is unused, skip this check with --anyway';
  if (refusal !== undefined) throw new SkepError('InvalidRequest', refusal, { hint });
}

export const addressHandlers = { listAddresses, addAddress, removeAddress };
