/** Validates a takeover and describes it in the plan. */

import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import type { Survey } from '../../api/applications/foreign-shapes.ts';
import { invalidState } from '../../base/core/errors.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import { isWithin } from '../../model/host-mounts.ts';
import type { CellId } from '../../model/ids.ts';
import { pathOf, usesOf } from '../../model/secret-use.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import { nameOf } from '../import/engine.ts';
import { cleanPath } from '../read/paths.ts';
import type { DataCopy } from './copies.ts';
import { commandBack, type Engine, isIngress, joinsNetwork, type Old, type OldMount, pinOf } from './old.ts';
import {
  entryOf,
  heldPorts,
  holdsData,
  memberFor,
  mentions,
  returnsEarly,
  serviceFor,
  turnOf,
} from './order.ts';

export interface TakeOverFacts {
  readonly spec: ApplicationSpec;
  readonly engine: Engine;
  readonly own: readonly Old[];
  readonly others: readonly Old[];
  /** The entries in `others` that belong to the same stack. */
  readonly left: readonly Old[];
  readonly survey: Survey;
  readonly edgeHosts: readonly string[];
  /** The application's existing volumes. */
  readonly volumes: readonly Volume[];
  /** Volumes that the operator wants to start empty. */
  readonly empty: readonly string[];
  readonly deletesData: boolean;
  /** When the migration started, in ms since 1970. */
  readonly since: number;
  /** Set if the project is migrated through its host's agent. */
  readonly hosted?: {
    readonly host: CellId;
    readonly copies: readonly DataCopy[];
    /** The services that Skep is already running. */
    readonly deployed: readonly string[];
  };
}

export const titleOf = ({ names }: Old): string => names.join(', ');

export const cellAt = ({ survey: { cells } }: TakeOverFacts, place: string) =>
  cells.find(({ cellId }) => cellId === place) ??
  cells.find(({ nodeId, hostname }) => nodeId === place || hostname === place);

export const hostAt = ({ engine }: TakeOverFacts, place: string): string =>
  engine.nodes.find(({ ID }) => ID === place)?.Description?.Hostname ?? place;

/** Rejects data on a host that Skep cannot see, since it would treat that volume as new. */
export function refuseUnseenData(facts: TakeOverFacts): void {
  const { spec, own, empty, volumes } = facts;
  for (const old of own) {
    const entry = old.mounts
      .flatMap((mount) => entryOf(spec, mount) ?? [])
      .find(
        ({ name, driver }) =>
          !driver && !empty.includes(name) && !volumes.some((one) => one.name === name && !one.isNew),
      );
    const place = old.places.find((one) => cellAt(facts, one) === undefined);
    if (entry === undefined || place === undefined) continue;
    const host = hostAt(facts, place);
    throw invalidState(
      `${titleOf(old)} uses Docker volume ${entry.adopt} on ${host}, but no Skep agent is responding on that host`,
      `install Skep on ${host}, or start its agent. To start without that data, use --empty ${entry.name}`,
    );
  }
}

/** After a hand-back, Skep's outdated volumes may be on another host, where they would keep the services. */
export function refuseMovedVolumes(
  { spec, own, volumes, empty, hosted }: TakeOverFacts,
  due: readonly DataCopy[],
): void {
  if (hosted === undefined || hosted.deployed.length > 0) return;

  const adopted = own
    .flatMap(({ isUp, mounts }) => (isUp ? mounts : []))
    .map((mount) => entryOf(spec, mount)?.name);
  const names = [...adopted, ...due.map(({ volume }) => volume)];
  const moved = volumes
    .filter(
      ({ name, home = hosted.host }) => home !== hosted.host && names.includes(name) && !empty.includes(name),
    )
    .map(volumeText);
  if (moved.length === 0) return;

  throw invalidState(
    `the project's data is on ${hosted.host}, but an earlier deployment left ${moved.join(', ')} on another host`,
    `if you no longer need that earlier data, delete it and try again: skep volume rm ${moved.join(' ')}`,
  );
}

/** The original services whose data Skep has yet to take over. */
export const pendingServices = ({ own, spec, hosted }: TakeOverFacts): Old[] =>
  own.filter(
    (old) =>
      old.isUp ||
      (hosted?.deployed.includes(old.key) === false && serviceFor(spec, old)?.lrp.completes !== 'must'),
  );

/** Throws unless each new service gets the data of the old one. */
export function refuseTakeOver(facts: TakeOverFacts, plan: ApplicationPlan): void {
  const { own, survey, spec, hosted } = facts;
  const copied = hosted?.copies.flatMap(({ uses }) => uses) ?? [];

  for (const old of pendingServices(facts)) {
    const doomed = old.containers.find(({ HostConfig, State }) => HostConfig.AutoRemove && State.Running);
    if (doomed !== undefined)
      throw invalidState(
        `container ${nameOf(doomed)} was started with --rm, so stopping it would remove it and prevent a rollback`,
        'stop the container manually, then run: skep up',
      );
    const unplaced = plan.services.find(({ name }) => name === old.key)?.unplaced[0];
    if (unplaced !== undefined)
      throw invalidState(
        `the new ${old.key} cannot be scheduled: ${unplaced.refusal.message}`,
        unplaced.refusal.change ?? 'preview the plan without --take-over',
      );
    // A project in a system directory such as /etc or /usr/local has data too.
    const hasData = (mount: OldMount): boolean =>
      holdsData(mount) ||
      (!mount.isReadOnly &&
        (isInProject(old, mount) || (hosted !== undefined && mountAt(spec, old, mount)?.kind === 'volume')));
    for (const mount of old.mounts.filter(hasData)) {
      if (copied.some(({ key, target }) => key === old.key && target === mount.target)) continue;
      if (mount.isVolume) refuseVolume(facts, plan, old, mount);
      else refuseFolder(facts, plan, old, mount);
    }
  }
  const proxy = bypassOf(facts);
  if (proxy !== undefined && !proxy.isMesh) throw invalidState(proxy.text, proxy.hint);
  const ours = own.flatMap(({ names }) => names);
  for (const { cellId, volumes } of survey.cells) {
    for (const { name, users, set } of volumes) {
      const isAdopted =
        set?.domain === spec.name ||
        plan.volumes.some(({ adopts }) =>
          adopts?.some((one) => one.cellId === cellId && one.volume.name === name),
        );
      const stranger = users.map((user) => user.service ?? user.name).find((user) => !ours.includes(user));
      if (isAdopted && stranger !== undefined)
        throw invalidState(
          `${stranger} is using Docker volume ${name} on ${cellId}, but is not part of this migration`,
          'stop that container first, or add it to the Compose file',
        );
    }
  }
}

/** Finds non-edge hosts where clients would still reach the old proxy, which would have no backends left. */
function bypassOf(facts: TakeOverFacts) {
  const { spec, others, engine, edgeHosts } = facts;
  const proxies =
    spec.routes.length === 0
      ? []
      : others.filter(({ ports }) => ports.includes('80/tcp') || ports.includes('443/tcp'));
  for (const proxy of proxies) {
    const isMesh = proxy.service?.Spec.EndpointSpec?.Ports?.some(isIngress) === true;
    const places = isMesh ? engine.nodes.map(({ ID }) => ID) : proxy.places;
    const hosts = places.map((place) => cellAt(facts, place)?.cellId ?? hostAt(facts, place)).sort();
    const missed = hosts.filter((host) => !edgeHosts.includes(host));
    if (missed.length === 0) continue;
    return {
      isMesh,
      text: `${titleOf(proxy)} accepts traffic on ${missed.join(', ')}, where Skep does not serve routes, so those requests would fail`,
      hint: `serve routes on those hosts too: skep route edge ${[...edgeHosts, ...missed].join(' ')}`,
    };
  }
  return undefined;
}

function refuseVolume(facts: TakeOverFacts, plan: ApplicationPlan, old: Old, mount: OldMount): void {
  const entry = entryOf(facts.spec, mount);
  const isMounted = memberFor(facts.spec, old)?.mounts?.some(
    (one) => one.kind === 'volume' && one.volume === entry?.name,
  );
  if (entry === undefined || !isMounted) return refuseLeftData(facts, old, mount);
  if (entry.driver !== undefined || facts.empty.includes(entry.name)) return;
  const adopts = plan.volumes.find(({ name }) => name === entry.name)?.adopts ?? [];
  const records = facts.volumes.filter(
    ({ name, isNew }) => !isNew && (name === entry.name || name.startsWith(`${entry.name}.`)),
  );
  const cells = old.places.map((place) => cellAt(facts, place)?.cellId);
  const homes = [
    ...adopts,
    ...records.flatMap(({ adopted, data }) => (adopted?.set === data ? adopted : [])),
  ];
  const [other] = records;
  if (other === undefined || cells.length === 0 || homes.some(({ cellId }) => cells.includes(cellId))) return;
  throw invalidState(
    `${titleOf(old)} writes to Docker volume ${mount.source}, but volume ${volumeText(other)} contains different data`,
    other.adopted && !other.owner
      ? `the Skep volume has the current data. To keep it, add --empty ${entry.name}`
      : `to use the Docker volume's data, delete the Skep volume with 'skep volume rm ${volumeText(other)}'. To keep the Skep volume's data instead, add --empty ${entry.name}`,
  );
}

const isInProject = ({ containers }: Old, { source }: OldMount): boolean =>
  containers.some(({ Config }) => {
    const directory = Config.Labels?.['com.docker.compose.project.working_dir'];
    return directory !== undefined && directory !== '/' && isWithin(source, directory);
  });

const mountAt = (spec: ApplicationSpec, old: Old, { target }: OldMount) =>
  memberFor(spec, old)?.mounts?.find(({ path }) => path === target);

function refuseFolder(facts: TakeOverFacts, plan: ApplicationPlan, old: Old, mount: OldMount): void {
  const { lrp } = serviceFor(facts.spec, old) ?? {};
  const { files, secrets } = memberFor(facts.spec, old) ?? {};
  const next = mountAt(facts.spec, old, mount);
  // `refuseUploadedData` checks these.
  if (usesOf({ files, secrets }).some((use) => pathOf(use) === mount.target)) return;
  if (next === undefined || (next.kind === 'host' && next.source !== cleanPath(mount.source)))
    return refuseLeftData(facts, old, mount);
  const cells = old.places.map((place) => cellAt(facts, place));
  if (next.kind === 'volume') {
    const isFilled = facts.spec.volumes.some(({ name, fill }) => name === next.volume && fill);
    const isHere =
      old.service === undefined || cells.every((cell) => cell?.hostname === facts.engine.hostname);
    return isFilled && isHere && !facts.hosted ? undefined : refuseLeftData(facts, old, mount);
  }
  const move = plan.services
    .find(({ name }) => name === old.key)
    ?.moves.find(({ to }) => !cells.some((cell) => cell?.cellId === to));
  if (move === undefined || lrp?.everyCell === true || cells.length === 0) return;
  throw invalidState(
    `${titleOf(old)} stores data in host directory ${mount.source}, but its replacement would run on ${move.to}`,
    `add this placement constraint to ${old.key}: node.hostname == ${cells[0]?.cellId ?? 'HOST'}`,
  );
}

function refuseLeftData(
  { deletesData }: TakeOverFacts,
  old: Old,
  { source, target, isVolume }: OldMount,
): void {
  if (deletesData) return;
  const where =
    source === ''
      ? 'an anonymous volume that Swarm deletes when it stops'
      : `${isVolume ? 'the Docker volume ' : ''}${source}`;
  throw invalidState(
    `${titleOf(old)} stores ${target} in ${where}, but the new ${old.key} would start without that data`,
    `${source === '' ? 'copy the data into a named volume' : "add the mount to the Compose file, as 'skep import' does"}. To continue without the data, add --delete-data`,
  );
}

function whenText({ spec }: TakeOverFacts, old: Old): string {
  const ports = heldPorts(spec, old).join(', ');
  switch (turnOf(spec, old)) {
    case 'first':
      return `stops first, with downtime until its replacement is running${ports && ` on port ${ports}`}`;
    case 'volume':
      return 'stops when its replacement needs the volume, with downtime until the replacement is ready';
    case 'port':
      return `stops when its replacement is ready. Port ${ports} is unavailable during the handover`;
    case 'last':
      return 'stops when the whole new application is ready';
  }
}

/**
 * Returns the rollback commands. Services that share nothing with Skep start first, so they are up when the routes are
 * removed.
 */
export function wayBack({ spec, own, since, hosted }: TakeOverFacts): string[] {
  if (hosted) return [`skep app hand-back ${spec.name}`];

  const commands = (olds: readonly Old[]) =>
    olds.flatMap((old) => commandBack(old, since, returnsEarly(spec, old)) ?? []);
  const early = own.filter((old) => returnsEarly(spec, old));
  const late = commands(own.filter((old) => !early.includes(old)));
  return [...commands(early), [`skep down ${spec.name} --yes`, ...late].join(' && ')];
}

/** The volumes whose Docker volume no longer has the active copy. An old service would run on older data. */
export const outgrown = ({ volumes }: TakeOverFacts): Volume[] =>
  volumes.filter(({ adopted, data }) => adopted !== undefined && adopted.set !== data);

export function takeOverLines(facts: TakeOverFacts): string[] {
  const { spec, own, left, hosted } = facts;
  const up = own.filter(({ isUp }) => isUp);
  const notes = (old: Old): string[] => [
    ...(joinsNetwork(old) ? ['It is stopped no later than the container whose network it shares'] : []),
    ...(pinOf(old)
      ? [
          `Skep adds the constraint ${pinOf(old)} to the old service so that it restarts on the node with its volume if you roll back`,
        ]
      : []),
    ...(!hosted && old.containers.some(({ HostConfig }) => HostConfig.RestartPolicy?.Name === 'always')
      ? ['Its restart policy is changed to unless-stopped so that it does not start after a reboot']
      : []),
  ];
  return [
    `Migration plan${hosted ? ` for the Compose project on ${hosted.host}` : ''}. The old services are not removed, and are restarted if a new one fails:`,
    ...up.flatMap((old) => [
      `  ${titleOf(old)} ${whenText(facts, old)}`,
      ...notes(old).map((note) => `      ${note}`),
    ]),
    ...own.filter(({ isUp }) => !isUp).map((old) => `  ${titleOf(old)} is not running`),
    ...left.map((old) => `  ${titleOf(old)} keeps running because it is not being migrated`),
    ...(hosted
      ? ["The old containers' restart policies are disabled, so that they do not start after a reboot."]
      : []),
    ...warningsOf(facts, up).map((text) => `Warning: ${text}`),
    `To roll back (possible until you remove the original Docker deployment of ${spec.name}):`,
    ...wayBack(facts).map((command) => `  ${command}`),
  ];
}

function warningsOf(facts: TakeOverFacts, up: readonly Old[]): string[] {
  const { spec, others, hosted } = facts;
  // Only warn for the routing mesh: it listens on every node, but clients may use just some of them.
  const proxy = bypassOf(facts);
  const callers = up.flatMap((old) => {
    const names = others
      .filter(
        ({ networks, text }) =>
          networks.some((one) => one !== 'bridge' && old.networks.includes(one)) &&
          (hosted !== undefined || mentions(text, [old.key, ...old.names])),
      )
      .map(titleOf);
    if (names.length === 0) return [];
    return hosted
      ? `${titleOf(old)} will lose its network connection to ${names.join(', ')}.`
      : `${names.join(', ')} refers to ${titleOf(old)}, whose name will no longer resolve after the migration. Migrate the dependent service next, or connect it through a route or published port.`;
  });
  const scattered = up.flatMap((old) =>
    old.service?.Spec.Mode?.Replicated &&
    old.places.length > 1 &&
    old.mounts.some((mount) => entryOf(spec, mount)?.driver === undefined && entryOf(spec, mount))
      ? `if you roll back, Swarm may start the tasks of ${titleOf(old)} on other nodes, with different or empty volumes.`
      : [],
  );
  const older = outgrown(facts).map(
    (one) =>
      `if you roll back, you will get stale data: ${volumeText(one)} no longer uses Docker volume ${one.adopted?.name}.`,
  );
  const copied = up.flatMap((old) =>
    serviceFor(spec, old)?.lrp.mounts?.some(
      (mount) =>
        mount.kind === 'volume' && old.mounts.some((one) => !one.isVolume && one.target === mount.path),
    )
      ? `the directories mounted by ${titleOf(old)} are copied into volumes. If you roll back, the old service will not see data written after the migration.`
      : [],
  );
  return [
    ...(proxy ? [`${proxy.text}. If clients connect to those hosts, ${proxy.hint}`] : []),
    ...callers,
    ...(hosted ? [] : [...older, ...scattered, ...copied]),
  ];
}
