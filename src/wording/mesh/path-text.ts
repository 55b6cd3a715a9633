/** Describes mesh paths for the CLI, the doctor and the terminal UI. */

import type { MeshPath } from '../../api/mesh/path-routes.ts';
import { spanOf } from '../../base/core/words.ts';
import { meshMtu } from '../../model/mesh.ts';

export const noMeshText = 'This cluster does not use a mesh network. Its hosts connect directly.';

export const pathName = ({ hosts }: MeshPath): string => hosts.join(' - ');

export const pathStateText = ({ state, via }: MeshPath): string =>
  state === 'relayed' ? `relayed by ${via}` : state;

export function roundTripText({ roundTripMs: ms }: MeshPath): string {
  if (ms === undefined) return '';
  return ms < 1 ? '<1 ms' : `${Math.round(ms)} ms`;
}

export function handshakeText({ handshakeAgeMs: ms, state }: MeshPath): string {
  if (ms !== undefined) return `${spanOf(ms)} ago`;
  return state === 'unknown' ? '' : 'never';
}

export const isNarrow = ({ largestPacket = meshMtu }: MeshPath): boolean => largestPacket < meshMtu;

export function pathSeverity(path: MeshPath): 'ok' | 'warn' | 'bad' {
  if (path.state === 'broken' || isNarrow(path)) return 'bad';
  return path.fault !== undefined || path.state === 'unknown' ? 'warn' : 'ok';
}

/** `h1 - h3: direct, 61 ms, last handshake 40s ago`. */
export function pathText(path: MeshPath): string {
  const handshake = path.handshakeAgeMs === undefined ? '' : `last handshake ${handshakeText(path)}`;
  const facts = [pathStateText(path), roundTripText(path), handshake].filter((fact) => fact !== '');
  return `${pathName(path)}: ${facts.join(', ')}${path.fault ? `; ${path.fault.text}` : ''}`;
}

/** The maximum number of paths on a page. A mesh of six hosts has 15. */
const shownMax = 15;

/** Returns all paths of a small mesh, or the worst paths of a large one. */
export function fewPaths(all: readonly MeshPath[]): { shown: readonly MeshPath[]; more: number } {
  if (all.length <= shownMax) return { shown: all, more: 0 };
  const rank = (path: MeshPath): number =>
    ({ bad: 0, warn: 1, ok: path.state === 'relayed' ? 2 : 3 })[pathSeverity(path)];
  const worst = all.toSorted((a, b) => rank(a) - rank(b) || (b.roundTripMs ?? 0) - (a.roundTripMs ?? 0));
  return { shown: worst.slice(0, shownMax), more: all.length - shownMax };
}

export const morePathsText = (more: number): string =>
  `showing the connections with the most problems; to see the other ${more}: skep mesh paths`;
