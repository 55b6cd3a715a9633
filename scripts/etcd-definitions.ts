/**
 * Generates src/store/etcd/definitions.ts and test/kit/store/etcd-schema.json from etcd's .proto files:
 * apt-get install golang-etcd-server-dev
 * npm run etcd-definitions
 * Only the messages that Skep uses are included. Rerun it after adding one to `wanted`.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import protobuf from 'protobufjs';

const wanted = [
  'RangeRequest',
  'RangeResponse',
  'TxnRequest',
  'TxnResponse',
  'WatchRequest',
  'WatchResponse',
  'LeaseGrantRequest',
  'LeaseGrantResponse',
  'LeaseRevokeRequest',
  'LeaseKeepAliveRequest',
  'LeaseKeepAliveResponse',
  'LeaseTimeToLiveRequest',
  'LeaseTimeToLiveResponse',
  'MemberListResponse',
  'MemberAddRequest',
  'MemberPromoteRequest',
  'MemberRemoveRequest',
  'MemberUpdateRequest',
  'StatusResponse',
  'MoveLeaderRequest',
  'AlarmRequest',
  'AlarmResponse',
];

const folder = process.argv[2] ?? '/usr/share/gocode/src/go.etcd.io/etcd';
const root = new protobuf.Root();
for (const file of ['mvcc/mvccpb/kv.proto', 'etcdserver/etcdserverpb/rpc.proto'])
  protobuf.parse(readFileSync(join(folder, file), 'utf8'), root, { keepCase: true });

/** The wanted messages and all the types they reference. */
const used = new Set<protobuf.Type | protobuf.Enum>();
function use(type: protobuf.Type | protobuf.Enum | null): void {
  if (type === null || used.has(type)) return;
  used.add(type);
  if (type instanceof protobuf.Type) for (const field of type.fieldsArray) use(field.resolve().resolvedType);
}
for (const name of wanted) use(root.lookupType(name));

const all = [...used].sort((a, b) => (a.name < b.name ? -1 : 1));
/** A tag combines a field's number and wire type. */
function tagOf({ id, type, resolvedType }: protobuf.Field): number {
  const hasLength = resolvedType instanceof protobuf.Type || type === 'string' || type === 'bytes';
  return id * 8 + (hasLength ? 2 : 0);
}
const tables = all.map((type): readonly [string, Record<string, number>] => [
  type.name,
  type instanceof protobuf.Enum
    ? type.values
    : Object.fromEntries(type.fieldsArray.map((field) => [field.name, tagOf(field)])),
]);

const version = execFileSync('dpkg-query', [
  '-W',
  '-f',
  '${source:Upstream-Version}',
  'golang-etcd-server-dev',
]);
writeFileSync(
  'src/store/etcd/definitions.ts',
  `/**
 * The tags of the fields in etcd's messages, and the values of its enums. scripts/etcd-definitions.ts made this file from
 * the definitions of etcd ${String(version)} (Apache License 2.0, The etcd Authors). Do not edit it.
 */
export const etcd = ${JSON.stringify(Object.fromEntries(tables), null, 2).replaceAll('"', '')} as const;
`,
);

/** Strips the Go-specific options and the package prefixes. */
const plain = (key: string, value: unknown): unknown =>
  key === 'options' ? undefined : typeof value === 'string' ? value.replace(/^mvccpb\./, '') : value;
const nested = Object.fromEntries(
  all.filter(({ parent }) => !used.has(parent as protobuf.Type)).map((type) => [type.name, type]),
);
writeFileSync('test/kit/store/etcd-schema.json', `${JSON.stringify({ nested }, plain, 2)}\n`);
