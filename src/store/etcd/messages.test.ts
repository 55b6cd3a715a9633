import { expect, it } from 'vitest';
import { readAs, writeAs } from '../../../test/kit/store/etcd-schema.ts';
import { cluster, lease, maintenance } from './messages.ts';

it('encodes member and lease requests', () => {
  const add = cluster.add.encode({ peerUrls: ['http://a:1', 'http://b:1'], learner: true });
  expect(readAs('MemberAddRequest', add)).toEqual({
    peerURLs: ['http://a:1', 'http://b:1'],
    isLearner: true,
  });
  const move = maintenance.moveLeader.encode({ id: 'ffffffffffffff01' });
  expect(readAs('MoveLeaderRequest', move)).toEqual({ targetID: '18446744073709551361' });
  const extend = lease.keepAlive.encode({ id: '7587862094404612345' });
  expect(readAs('LeaseKeepAliveRequest', extend)).toEqual({ ID: '7587862094404612345' });
  expect(maintenance.status.encode({})).toHaveLength(0);
});

it('decodes members and status, with zero values for missing fields', () => {
  const members = [
    { ID: '18446744073709551361', name: 'a', peerURLs: ['p1', 'p2'], clientURLs: ['c'] },
    { ID: '5', isLearner: true },
  ];
  expect(cluster.list.decode(writeAs('MemberListResponse', { header: { revision: 3 }, members }))).toEqual({
    members: [
      { id: 'ffffffffffffff01', server: 'a', peerUrls: ['p1', 'p2'], clientUrls: ['c'], learner: false },
      { id: '5', server: '', peerUrls: [], clientUrls: [], learner: true },
    ],
  });
  const told = { header: { member_id: '171' }, version: '3.4.23', dbSize: '70000', raftTerm: '8' };
  expect(maintenance.status.decode(writeAs('StatusResponse', told))).toEqual({
    header: { memberId: 'ab' },
    version: '3.4.23',
    dbSizeBytes: 70_000,
    leaderId: '0',
    raftIndex: 0,
    raftTerm: 8,
    learner: false,
    errors: [],
  });
});
