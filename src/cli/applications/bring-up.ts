/** Builds, plans and applies what `skep up` has read. */

import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Reading } from '../../compose/read/reading.ts';
import { some } from '../../compose/translate/spot.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import { heldBackText, withoutDockerDefaults } from '../../model/docker-defaults.ts';
import type { CellId } from '../../model/ids.ts';
import { fullImageName } from '../../model/image-name.ts';
import { volumeMounts } from '../../model/volume-use.ts';
import type { Cli } from '../cli.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { type RehearseFlags, rehearseRequest } from '../rehearsals/rehearse.ts';
import { type SnapshotFlag, waiverOf } from '../updates/snapshot-flag.ts';
import { type ApplyFlags, type Besides, planAndApply } from './apply.ts';
import { dueBackups, setBackups, withBackups } from './backups.ts';
import { buildImages } from './build.ts';
import { printFindings } from './check.ts';
import { fillVolumes, refuseUnknownRefill } from './fill.ts';
import { applicationIfAny } from './find.ts';
import type { Loaded } from './load.ts';
import { defaultLines, missingSettings } from './plan-end.ts';
import { takeOver } from './take-over.ts';
import { warnOfOld } from './take-over-facts.ts';

export interface UpFlags extends ApplyFlags, RehearseFlags, SnapshotFlag {
  readonly rehearse?: boolean;
  readonly pull?: boolean;
  readonly adopt?: readonly string[];
  readonly empty?: readonly string[];
  readonly refill?: readonly string[];
}

/** Returns the exit status. */
export async function bringUp(cli: Cli, whole: Loaded, flags: UpFlags): Promise<number> {
  const loaded = narrowed(whole);
  printFindings(cli, loaded.findings);
  const { reading } = loaded;
  if (loaded.spec === undefined || reading === undefined)
    throw new SkepError('InvalidRequest', 'nothing was changed, because of what is refused above');
  const only = loaded.only?.map(({ name }) => name);
  if (only !== undefined && flags.takeOver === true)
    throw new SkepError('InvalidRequest', '--take-over takes a whole application', {
      field: '--take-over',
      hint: 'leave the names of services out',
    });
  const keep = only === undefined ? await keptByProfile(cli, reading) : undefined;
  const filling = { spec: loaded.spec, fills: loaded.fills };
  const refill = [...(flags.refill ?? [])];
  refuseUnknownRefill(filling, refill);
  const { spec, warnings, missing } = await buildImages(cli, loaded, flags, whole.builds);
  const empty = flags.empty?.map((typed) => volumeNamed(typed, reading, spec));
  const wish = {
    spec,
    only,
    keep,
    pull: flags.pull,
    refill,
    adopt: choicesOf(flags.adopt),
    empty,
    ...waiverOf(flags),
  };
  if (flags.rehearse === true) {
    for (const warning of warnings) cli.warn(`Warning: ${warning}`);
    return await rehearseRequest(cli, spec.name, wish, flags);
  }
  const backups = await dueBackups(cli, spec.name, loaded.backups);
  const besides: Besides = {
    amend: (plan) => withBackups(withBuilds(plan, warnings, missing), backups),
    async agreed(plan) {
      // The apply notes which state of the directory each volume has got.
      for (const name of await fillVolumes(cli, filling, plan)) if (!refill.includes(name)) refill.push(name);
    },
    remarks: defaultLines(reading.project, spec),
    lines: await missingSettings(cli, reading.project, spec),
  };
  const move = { project: reading.project, wish, flags, besides };
  if (flags.takeOver !== true) await warnOfOld(cli, move);
  const apply = (sent: typeof wish): Promise<number> =>
    flags.takeOver === true
      ? takeOver(cli, { ...move, wish: sent })
      : planAndApply(cli, spec.name, sent, flags, besides);
  const applying = apply(wish).catch((error: unknown) => {
    if (!isFromOlderServer(error)) throw error;
    cli.warn(`Warning: ${heldBackText('the server')}`);
    return apply({ ...wish, spec: withoutDockerDefaults(spec) });
  });
  const code = await applying.catch((error: unknown) => {
    throw withNetworkLine(error, reading, spec);
  });
  return code === exitCodes.done ? await setBackups(cli, spec.name, backups) : code;
}

/** The server compares only names. To build an image that no cell has is a change too. */
function withBuilds(
  plan: ApplicationPlan,
  warnings: readonly string[],
  missing: readonly string[],
): ApplicationPlan {
  const lost = plan.hasChanges
    ? []
    : missing.map((image) => `no cell has image ${image}. skep up builds it again`);
  return {
    ...plan,
    hasChanges: plan.hasChanges || lost.length > 0,
    warnings: [...plan.warnings, ...warnings, ...lost],
  };
}

/** Nothing is built, filled or set up for the services that stay as they are. */
function narrowed(loaded: Loaded): Loaded {
  const { only, builds, fills, backups = [] } = loaded;
  if (only === undefined) return loaded;
  const mounted = only.flatMap(({ lrp }) => volumeMounts(lrp).map(({ volume }) => volume));
  const builders = new Set(builds.map(({ service }) => service));
  // A service without `build` may name the image of one that has it.
  const containers = only.flatMap(({ name, lrp }) => [{ name, image: lrp.image }, ...(lrp.sidecars ?? [])]);
  const named = containers.flatMap(({ name, image }) => (builders.has(name) ? [] : fullImageName(image)));
  return {
    ...loaded,
    builds: builds.filter(
      ({ service, image }) =>
        containers.some(({ name }) => name === service) || named.includes(fullImageName(image)),
    ),
    fills: fills.filter(({ volume }) => mounted.includes(volume)),
    backups: backups.filter(({ volume }) => mounted.includes(volume)),
  };
}

/** As under Compose, a service continues when its profile is off. Undefined: none does, so an older server is enough. */
async function keptByProfile(cli: Cli, { project, inactive }: Reading): Promise<string[] | undefined> {
  const view = inactive.length === 0 ? undefined : await applicationIfAny(cli, project.name);
  const kept =
    view?.services.filter(({ name, image }) => inactive.includes(name) && image !== undefined) ?? [];
  for (const { name, guid } of kept)
    cli.note(`${name} stays as it is, because its profile is off. To remove it: skep rm ${guid}`);
  return some(kept.map(({ name }) => name));
}

/** Such a server refuses the plan, so nothing has changed yet. */
const isFromOlderServer = (error: unknown): boolean =>
  error instanceof SkepError &&
  /^spec\.services\.\d+\.lrp\.(dockerDefaults|noRestart)$/.test(error.field ?? '');

/** A volume with a `name:` has that name in the cluster, but people also type its key. */
function volumeNamed(typed: string, { project }: Reading, { volumes }: ApplicationSpec): string {
  const dockerName = project.volumes?.[typed]?.name;
  if (dockerName === undefined || volumes.some(({ name }) => name === typed)) return typed;
  return volumes.find(({ adopt }) => adopt === dockerName)?.name ?? typed;
}

function choicesOf(texts: readonly string[] | undefined): Record<string, CellId> | undefined {
  const pairs = texts?.map((text) => {
    const [, volume, cell] = /^([^=]+)=([^=]+)$/.exec(text) ?? [];
    if (volume !== undefined) return [volume, cell as CellId] as const;
    throw new SkepError('InvalidRequest', `--adopt: ${JSON.stringify(text)} is not VOLUME=CELL`, {
      field: '--adopt',
      hint: 'for example --adopt data=host-b',
    });
  });
  return pairs && Object.fromEntries(pairs);
}

/** Only the cluster knows its networks, and only this side knows the line. */
function withNetworkLine(error: unknown, { project, sources }: Reading, spec: ApplicationSpec): unknown {
  if (!(error instanceof SkepError)) return error;
  const name = spec.externalNetworks.find((_name, at) => error.field === `spec.externalNetworks.${at}`);
  const [key] =
    Object.entries(project.networks ?? {}).find(([, one]) => one.external && one.name === name) ?? [];
  if (key === undefined) return error;
  const { file, line } = sources.place(['networks', key]);
  return new SkepError(error.code, `${file}:${line}: ${error.message}`, { hint: error.hint });
}
