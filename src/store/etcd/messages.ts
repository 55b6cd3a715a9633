/**
 * etcd's methods for leases and members, with the fields that are needed of their messages. Records have their own
 * faster code in the `*-wire.ts` files.
 */
import { etcd } from './definitions.ts';
import type { Method } from './grpc.ts';
import { decimal, flag, hex, type Message, many, message, number, one, text, texts } from './message.ts';

const call = <Request, Response>(
  path: string,
  request: Message<Request>,
  response: Message<Response>,
): Method<Request, Response> => ({
  path: `/etcdserverpb.${path}`,
  encode: request.encode,
  decode: response.decode,
});

const nothing = message({});

// Lease ids are decimal, as in Skep's records. Member ids are hexadecimal, as in etcd's log.

export const lease = {
  grant: call(
    'Lease/LeaseGrant',
    message({ ttlSeconds: [etcd.LeaseGrantRequest.TTL, number] }),
    message({
      id: [etcd.LeaseGrantResponse.ID, decimal],
      ttlSeconds: [etcd.LeaseGrantResponse.TTL, number],
    }),
  ),
  revoke: call('Lease/LeaseRevoke', message({ id: [etcd.LeaseRevokeRequest.ID, decimal] }), nothing),
  timeToLive: call(
    'Lease/LeaseTimeToLive',
    message({ id: [etcd.LeaseTimeToLiveRequest.ID, decimal] }),
    message({
      left: [etcd.LeaseTimeToLiveResponse.TTL, number],
      granted: [etcd.LeaseTimeToLiveResponse.grantedTTL, number],
    }),
  ),
  keepAlive: call(
    'Lease/LeaseKeepAlive',
    message({ id: [etcd.LeaseKeepAliveRequest.ID, decimal] }),
    message({
      id: [etcd.LeaseKeepAliveResponse.ID, decimal],
      ttlSeconds: [etcd.LeaseKeepAliveResponse.TTL, number],
    }),
  ),
} as const;

const member = message({
  id: [etcd.Member.ID, hex],
  server: [etcd.Member.name, text],
  peerUrls: [etcd.Member.peerURLs, texts],
  clientUrls: [etcd.Member.clientURLs, texts],
  learner: [etcd.Member.isLearner, flag],
});

export const cluster = {
  list: call(
    'Cluster/MemberList',
    nothing,
    message({ members: [etcd.MemberListResponse.members, many(member)] }),
  ),
  add: call(
    'Cluster/MemberAdd',
    message({
      peerUrls: [etcd.MemberAddRequest.peerURLs, texts],
      learner: [etcd.MemberAddRequest.isLearner, flag],
    }),
    nothing,
  ),
  update: call(
    'Cluster/MemberUpdate',
    message({
      id: [etcd.MemberUpdateRequest.ID, hex],
      peerUrls: [etcd.MemberUpdateRequest.peerURLs, texts],
    }),
    nothing,
  ),
  promote: call('Cluster/MemberPromote', message({ id: [etcd.MemberPromoteRequest.ID, hex] }), nothing),
  remove: call('Cluster/MemberRemove', message({ id: [etcd.MemberRemoveRequest.ID, hex] }), nothing),
} as const;

const status = message({
  header: [etcd.StatusResponse.header, one(message({ memberId: [etcd.ResponseHeader.member_id, hex] }))],
  version: [etcd.StatusResponse.version, text],
  dbSizeBytes: [etcd.StatusResponse.dbSize, number],
  leaderId: [etcd.StatusResponse.leader, hex],
  raftIndex: [etcd.StatusResponse.raftIndex, number],
  raftTerm: [etcd.StatusResponse.raftTerm, number],
  learner: [etcd.StatusResponse.isLearner, flag],
  /** Has the alarms of all members, such as `memberID:7 alarm:NOSPACE`. */
  errors: [etcd.StatusResponse.errors, texts],
});

export const { AlarmAction: alarmAction, AlarmType: alarmType } = etcd;
/** A request for the alarms of all members. */
export const everyAlarm = { action: alarmAction.GET, memberId: '0', alarm: alarmType.NONE };

const alarm = message({
  memberId: [etcd.AlarmMember.memberID, hex],
  alarm: [etcd.AlarmMember.alarm, number],
});

export const maintenance = {
  status: call('Maintenance/Status', nothing, status),
  moveLeader: call(
    'Maintenance/MoveLeader',
    message({ id: [etcd.MoveLeaderRequest.targetID, hex] }),
    nothing,
  ),
  defragment: call('Maintenance/Defragment', nothing, nothing),
  alarm: call(
    'Maintenance/Alarm',
    message({
      action: [etcd.AlarmRequest.action, number],
      memberId: [etcd.AlarmRequest.memberID, hex],
      alarm: [etcd.AlarmRequest.alarm, number],
    }),
    message({ alarms: [etcd.AlarmResponse.alarms, many(alarm)] }),
  ),
} as const;
