/** What speaks against a take-over, and what the plan says about it. */
import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import type { Survey } from '../../api/applications/foreign-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import { nameOf } from '../import/engine.ts';
import { commandBack, type Engine, isIngress, joinsNetwork, type Old, type OldMount, pinOf } from './old.ts';
import { entryOf, heldPorts, holdsData, mentions, returnsEarly, serviceFor, turnOf } from './order.ts';

export interface TakeOverFacts {
  readonly spec: ApplicationSpec;
  readonly engine: Engine;
  readonly own: readonly Old[];
  readonly others: readonly Old[];
  /** Those of `others` that belong to the same stack. */
  readonly left: readonly Old[];
  readonly survey: Survey;
  readonly edgeHosts: readonly string[];
  /** Those that the application has. */
  readonly volumes: readonly Volume[];
  /** The operator wants these to begin empty. */
  readonly empty: readonly string[];
  readonly deletesData: boolean;
  /** When the move began, in ms since 1970. */
  readonly since: number;
}

export const titleOf = ({ names }: Old): string => names.join(', ');

const refusal = (message: string, hint: string): SkepError =>
  new SkepError('InvalidStateTransition', message, { hint });

const cellAt = ({ survey }: TakeOverFacts, place: string) =>
  survey.cells.find(({ nodeId, hostname }) => nodeId === place || hostname === place);

const hostAt = ({ engine }: TakeOverFacts, place: string): string =>
  engine.nodes.find(({ ID }) => ID === place)?.Description?.Hostname ?? place;

/** Skep would take a volume for new, because it cannot see the host that has it. */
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
    throw refusal(
      `${titleOf(old)} has the Docker volume ${entry.adopt} on ${host}, and no cell of Skep answers there`,
      `install Skep on ${host}, or bring its cell back. To begin without that data: --empty ${entry.name}`,
    );
  }
}

/** Throws unless each new service gets the data of the old one. */
export function refuseTakeOver(facts: TakeOverFacts, plan: ApplicationPlan): void {
  const { own, survey, spec } = facts;
  for (const old of own.filter(({ isUp }) => isUp)) {
    const doomed = old.containers.find(({ HostConfig, State }) => HostConfig.AutoRemove && State.Running);
    if (doomed !== undefined)
      throw refusal(
        `container ${nameOf(doomed)} was started with --rm, so Docker would remove it, and you could not roll back`,
        'stop it yourself, and then type: skep up',
      );
    const unplaced = plan.services.find(({ name }) => name === old.key)?.unplaced[0];
    if (unplaced !== undefined)
      throw refusal(
        `the new ${old.key} would find no place: ${unplaced.refusal.message}`,
        'see the plan without --take-over',
      );
    for (const mount of old.mounts.filter(holdsData))
      if (mount.isVolume) refuseVolume(facts, plan, old, mount);
      else refuseFolder(facts, plan, old, mount);
  }
  const proxy = bypassOf(facts);
  if (proxy !== undefined && !proxy.isMesh) throw refusal(proxy.text, proxy.hint);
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
        throw refusal(
          `${stranger} runs on the Docker volume ${name} on ${cellId}, and is not adopted`,
          'stop it first, or add it to the file',
        );
    }
  }
}

/** Clients of a host that is no edge host would still get the old proxy, and that would find nothing behind it. */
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
      text: `${titleOf(proxy)} takes clients on ${missed.join(', ')}, where Skep serves no routes, so they would get errors`,
      hint: `serve routes there too: skep route edge ${[...edgeHosts, ...missed].join(' ')}`,
    };
  }
  return undefined;
}

function refuseVolume(facts: TakeOverFacts, plan: ApplicationPlan, old: Old, mount: OldMount): void {
  const entry = entryOf(facts.spec, mount);
  if (entry === undefined) return refuseLeftData(facts, old, mount);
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
  throw refusal(
    `${titleOf(old)} writes to the Docker volume ${mount.source}, but volume ${volumeText(other)} has other data`,
    `to take the Docker volume: skep volume rm ${volumeText(other)}. To keep what Skep has: --empty ${entry.name}`,
  );
}

function refuseFolder(facts: TakeOverFacts, plan: ApplicationPlan, old: Old, mount: OldMount): void {
  const { lrp } = serviceFor(facts.spec, old) ?? {};
  const next = lrp?.mounts?.find(({ path }) => path === mount.target);
  const isCarried = [...(lrp?.files ?? []), ...(lrp?.secrets ?? [])].some(
    ({ path }) => path === mount.target,
  );
  if (next === undefined) return isCarried ? undefined : refuseLeftData(facts, old, mount);
  const cells = old.places.map((place) => cellAt(facts, place));
  if (next.kind === 'volume') {
    const isFilled = facts.spec.volumes.some(({ name, fill }) => name === next.volume && fill);
    const isHere =
      old.service === undefined || cells.every((cell) => cell?.hostname === facts.engine.hostname);
    return isFilled && isHere ? undefined : refuseLeftData(facts, old, mount);
  }
  const move = plan.services
    .find(({ name }) => name === old.key)
    ?.moves.find(({ to }) => !cells.some((cell) => cell?.cellId === to));
  if (move === undefined || lrp?.everyCell === true || cells.length === 0) return;
  throw refusal(
    `${titleOf(old)} keeps data in the directory ${mount.source} of its host, and the new one would run on ${move.to}`,
    `give ${old.key} the placement constraint node.hostname == ${cells[0]?.cellId ?? 'CELL'}`,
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
      ? 'a volume that Swarm deletes when it stops'
      : `the ${isVolume ? 'Docker volume' : 'directory'} ${source}`;
  throw refusal(
    `${titleOf(old)} keeps ${target} in ${where}, and the new ${old.key} would start without that data`,
    `${source === '' ? 'copy it into a volume' : 'name it in the file, as `skep import` does'}. To continue without it: --delete-data`,
  );
}

function whenText({ spec }: TakeOverFacts, old: Old): string {
  const ports = heldPorts(spec, old).join(', ');
  switch (turnOf(spec, old)) {
    case 'first':
      return `stops first, and is away until the new one runs${ports && ` with port ${ports}`}`;
    case 'volume':
      return 'stops when the new one waits only for its volume, and is away until that is ready';
    case 'port':
      return `stops when the new one is ready. Port ${ports} is away until the new one has it`;
    case 'last':
      return 'stops when all of the application is ready';
  }
}

/** Those that share nothing with Skep start first, so that clients find them when the routes go. */
export function wayBack({ spec, own, since }: TakeOverFacts): string[] {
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
  const { spec, own, left } = facts;
  const up = own.filter(({ isUp }) => isUp);
  const notes = (old: Old): string[] => [
    ...(joinsNetwork(old) ? ['At the latest it stops with the container whose network it has'] : []),
    ...(pinOf(old)
      ? [`It gets the constraint ${pinOf(old)}, so that it finds its volume if you roll back`]
      : []),
    ...(old.containers.some(({ HostConfig }) => HostConfig.RestartPolicy?.Name === 'always')
      ? ['Its restart policy becomes unless-stopped, so that a reboot does not start it']
      : []),
  ];
  return [
    'Migration. Nothing old is removed, and if a new service fails, the old ones run again:',
    ...up.flatMap((old) => [
      `  ${titleOf(old)} ${whenText(facts, old)}`,
      ...notes(old).map((note) => `      ${note}`),
    ]),
    ...own.filter(({ isUp }) => !isUp).map((old) => `  ${titleOf(old)} does not run`),
    ...left.map((old) => `  ${titleOf(old)} runs on, because Skep does not run it`),
    ...warningsOf(facts, up).map((text) => `Warning: ${text}`),
    `To roll back, until you remove the old ${spec.name}:`,
    ...wayBack(facts).map((command) => `  ${command}`),
  ];
}

function warningsOf(facts: TakeOverFacts, up: readonly Old[]): string[] {
  const { spec, others } = facts;
  // The routing mesh answers on every node, and clients may know only some of them.
  const proxy = bypassOf(facts);
  const callers = up.flatMap((old) => {
    const names = others
      .filter(
        ({ networks, text }) =>
          networks.some((one) => old.networks.includes(one)) && mentions(text, [old.key, ...old.names]),
      )
      .map(titleOf);
    return names.length === 0
      ? []
      : `${names.join(', ')} names ${titleOf(old)}, and will not find it by name any more. Move that next, or give it a route or a published port to dial.`;
  });
  const scattered = up.flatMap((old) =>
    old.service?.Spec.Mode?.Replicated &&
    old.places.length > 1 &&
    old.mounts.some((mount) => entryOf(spec, mount)?.driver === undefined && entryOf(spec, mount))
      ? `if you roll back, Swarm may start the instances of ${titleOf(old)} on other nodes, with other or empty volumes.`
      : [],
  );
  const older = outgrown(facts).map(
    (one) =>
      `if you roll back, you get older data: ${volumeText(one)} has left the Docker volume ${one.adopted?.name}.`,
  );
  const copied = up.flatMap((old) =>
    serviceFor(spec, old)?.lrp.mounts?.some(
      (mount) =>
        mount.kind === 'volume' && old.mounts.some((one) => !one.isVolume && one.target === mount.path),
    )
      ? `the directories of ${titleOf(old)} are copied. If you roll back, it lacks what the new one has written.`
      : [],
  );
  return [
    ...(proxy ? [`${proxy.text}. If any come there, ${proxy.hint}`] : []),
    ...callers,
    ...older,
    ...scattered,
    ...copied,
  ];
}
