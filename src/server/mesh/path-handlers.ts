/** Reports mesh path status, based on the records and the hosts' reports. */
import type { TraceStep } from '../../api/networking/service-shapes.ts';
import type { FoundProblem } from '../../api/status/problem.ts';
import type { MeshLinks } from '../../model/quorum.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { type ApiContext, currentState, type Handler } from '../context.ts';
import { pathProblems, type Unreached, withoutCutOffAskers } from './core/path-problems.ts';
import { pathSteps } from './core/path-steps.ts';
import { PathMap } from './core/paths.ts';

type Mesh = ApiContext['mesh'];

const hostsOf = ({ meshHosts }: ClusterState) => [...meshHosts.values()].map(({ value }) => value);
const mapOf = (state: ClusterState, mesh: Mesh): PathMap =>
  new PathMap(hostsOf(state), mesh?.reports() ?? new Map());

export const meshProblems = (state: ClusterState, mesh: Mesh): FoundProblem[] =>
  pathProblems(mapOf(state, mesh), new Set(state.servers.keys()));

export const trulyUnreached = (
  state: ClusterState,
  mesh: Mesh,
  unreached: Unreached = new Map(),
): Unreached => (unreached.size === 0 ? unreached : withoutCutOffAskers(mapOf(state, mesh), unreached));

/** Includes only paths from present hosts, since a lost host opens no connections. */
export function meshSteps(
  { mesh, replica: { state } }: ApiContext,
  instances: readonly { readonly cell: string; readonly ready: boolean }[],
  from: Iterable<string> = state.cells.keys(),
): TraceStep[] {
  const to = new Set(instances.flatMap(({ cell, ready }) => (ready ? cell : [])));
  const present = new Set<string>(state.cells.keys());
  return pathSteps(mapOf(state, mesh).all(), new Set([...from].filter((host) => present.has(host))), to);
}

/** Describes the links between mesh hosts. Undefined if there is no mesh. */
export function meshLinks(state: ClusterState, mesh: Mesh): MeshLinks | undefined {
  if (state.meshHosts.size === 0) return undefined;
  const map = mapOf(state, mesh);
  return {
    hasEndpoint: (name) => map.hosts.some((host) => host.name === name && host.endpoint !== undefined),
    directMs: (a, b) => map.directMs(a, b),
  };
}

const listPaths: Handler<'listPaths'> = async (context, _input, call) => {
  const state = await currentState(context, call.signal);
  const map = mapOf(state, context.mesh);
  const hosts = hostsOf(state)
    .map(({ name, address, endpoint }) => ({ name, address, endpoint, driver: map.reportOf(name)?.driver }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  return { hosts, rows: map.all() };
};

export const pathHandlers = { listPaths };
