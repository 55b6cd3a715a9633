/** The problems of the mesh. A host that is blocked or down is one problem, not one for each of its paths. */

import type { MeshPath } from '../../../api/mesh/path-routes.ts';
import { type FoundProblem, problem, withFewLines } from '../../../api/status/problem.ts';
import type { ProblemCode } from '../../../api/status/problem-codes.ts';
import { advice, lookAt } from '../../../base/core/advice.ts';
import type { CellId } from '../../../model/ids.ts';
import { isNarrow, pathName } from '../../../wording/mesh/path-text.ts';
import type { Fault, PathMap } from './paths.ts';

const linesMax = 3;

export function pathProblems(map: PathMap, servers: ReadonlySet<string>): FoundProblem[] {
  const paths = map.all();
  const broken = paths.filter(({ hosts }) => map.bothSay(...hosts, ({ answers }) => !answers));
  const isExplained = ({ hosts }: MeshPath): boolean =>
    hosts.some((name) => map.blockOf(name) ?? map.downOf(name));
  const ofPaths = (code: ProblemCode, some: readonly MeshPath[], words: string, say = ownFault) =>
    withFewLines(
      some.map((path) =>
        problem(code, { subject: path.hosts.join(':'), short: `${pathName(path)} ${words}`, ...say(path) }),
      ),
      linesMax,
      (count) => `${count} more network paths. To list them: skep mesh paths`,
    );
  const betweenServers = paths.filter(
    (path) => path.state === 'relayed' && path.hosts.every((name) => servers.has(name)) && !isExplained(path),
  );
  return [
    ...map.hosts.flatMap(({ name }) => ofHost(map, name, broken)),
    ...ofPaths(
      'mesh.path',
      broken.filter((path) => !isExplained(path)),
      'broken',
    ),
    ...ofPaths('mesh.mtu', paths.filter(isNarrow), 'MTU too small'),
    ...ofPaths('mesh.servers', betweenServers, 'servers need a relay', ({ hosts: [a, b], via }) => ({
      text: `servers ${a} and ${b} can only reach each other through ${via}, which is a single point of failure`,
      ...advice(
        { text: 'set mesh.endpoint on one of these servers' },
        {
          text: 'make another host a server instead',
          command: ['server', 'rm', b],
          loses: 'its server role',
        },
      ),
    })),
  ];
}

const ownFault = (path: MeshPath): Fault => ({
  text: `path ${pathName(path)}: ${path.fault?.text}`,
  ...(path.fault === undefined ? lookAt('mesh', 'paths') : { hint: path.fault.hint }),
});

function ofHost(map: PathMap, name: string, broken: readonly MeshPath[]): FoundProblem[] {
  const [trouble, block] = [map.troubleOf(name), map.blockOf(name)];
  const found = (code: ProblemCode, fault: Fault | undefined, isBad: boolean, words: string) =>
    fault === undefined
      ? []
      : [
          problem(code, {
            subject: name,
            severity: isBad ? 'error' : 'warning',
            short: `${name} ${words}`,
            ...fault,
          }),
        ];
  const isCutOff = broken.some(({ hosts }) => hosts.includes(name));
  return [
    ...found('mesh.host', trouble, map.downOf(name) !== undefined, 'has a mesh network problem'),
    ...found('mesh.port', block, isCutOff, 'UDP blocked'),
  ];
}

/** For each host, the hosts that cannot reach it. Undefined means all of them. */
export type Unreached = ReadonlyMap<CellId, readonly CellId[] | undefined>;

/** Ignores reports from hosts whose own tunnel is down or blocked, since the fault is not with their peers. */
export function withoutCutOffAskers(map: PathMap, unreached: Unreached): Unreached {
  const isSound = (name: CellId): boolean => (map.downOf(name) ?? map.blockOf(name)) === undefined;
  const left = [...unreached].map(([host, askers]) => [host, askers?.filter(isSound)] as const);
  return new Map(left.filter(([, askers]) => askers?.length !== 0));
}
