/** Lists the network paths between mesh hosts. */

import type { RouteOutput } from '../../../api/endpoints.ts';
import type { MeshPath } from '../../../api/mesh/path-routes.ts';
import { calmSpan } from '../../../base/core/words.ts';
import { noMeshText, pathName, pathSeverity, pathStateText } from '../../../wording/mesh/path-text.ts';
import type { Command } from '../command.ts';
import { copies } from '../keys.ts';
import { brokenFirst } from '../lists/local-rows.ts';
import { rowsPage } from '../lists/rows-page.ts';
import { type Page, poll, type Row } from '../page.ts';
import { localColumn } from '../table.ts';

type Answer = RouteOutput<'listPaths'>;

const columns = [
  localColumn('name', 'PATH', 1, [10, 50]),
  localColumn('way', 'WAY', 1, [8, 34]),
  localColumn('roundTrip', 'RTT ms', 1, [6, 6], 'count'),
  localColumn('handshake', 'HANDSHAKE', 2, [9, 9]),
  localColumn('mtu', 'MTU', 3, [4, 4]),
  localColumn('why', 'WHY', 1, [10, 200]),
];

function rowOf(path: MeshPath, { hosts }: Answer): Row {
  const { roundTripMs, handshakeAgeMs, largestPacket, fault } = path;
  const name = pathName(path);
  const ends = () =>
    hosts
      .filter((host) => path.hosts.includes(host.name))
      .map((host) => ({ text: `${host.name}: ${host.address}, ${host.endpoint ?? 'behind NAT'}` }));
  return {
    key: name,
    values: {
      name,
      way: pathStateText(path),
      roundTrip: roundTripMs === undefined ? null : Math.ceil(roundTripMs),
      handshake: handshakeAgeMs === undefined ? '-' : calmSpan(handshakeAgeMs),
      mtu: String(largestPacket ?? '-'),
      why: fault?.text ?? '',
    },
    severity: pathSeverity(path),
    details: () => [...(fault ? [{ text: fault.text }, { text: `Next: ${fault.hint}` }] : []), ...ends()],
    keys: { copy: copies(name) },
  };
}

export const pathsPage = (filter = ''): Page =>
  rowsPage<Answer>(
    {
      kind: 'paths',
      crumb: 'paths',
      title: 'mesh paths',
      want: poll('paths', 'listPaths', {}, 5_000),
      pane: { rows: 5 },
      command: 'skep mesh paths',
      content: (answer) => ({
        columns,
        rows: answer.rows.map((path) => rowOf(path, answer)).sort(brokenFirst),
        none: answer.hosts.length === 0 ? noMeshText : 'The mesh has only one host.',
      }),
    },
    filter,
  );

export const pathsCommand: Command = {
  names: ['paths', 'mesh paths'],
  takes: '[HOST]',
  help: 'Network paths between mesh hosts',
  run: ({ words: [host] }) => [{ do: 'open', page: pathsPage(host) }],
};
