/** The main path of `skep up`: builds the images of a loaded Compose project, then plans and deploys it. */

import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { serviceLabel } from '../../compose/import/engine.ts';
import type { Reading } from '../../compose/read/reading.ts';
import { some } from '../../compose/translate/location.ts';
import { isDirectoryNote } from '../../compose/translate/volumes.ts';
import { type ApplicationSpec, withoutFailureActions } from '../../model/application.ts';
import type { CellId } from '../../model/ids.ts';
import { fullImageName } from '../../model/image-name.ts';
import { withoutIngressMode } from '../../model/local-ports.ts';
import { volumeMounts } from '../../model/volume-use.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { applicationIfAny } from '../names/find-application.ts';
import { type SnapshotFlag } from '../parsing/snapshot-flag.ts';
import { type RehearseFlags, rehearseRequest } from '../rehearsals/rehearse.ts';
import type { Cli } from '../session/cli.ts';
import { confirmSideEffect } from '../session/prompt.ts';
import { type ApplyFlags, type DeployHooks, fetchPlan, planAndApply } from './apply.ts';
import { dueBackups, setBackups, withBackups } from './backups.ts';
import { buildImages } from './build.ts';
import { printFindings } from './check.ts';
import { checkDirectories, withMigrationHint } from './compose-project.ts';
import { fillVolumes, refuseUnknownRefill } from './fill.ts';
import type { Loaded } from './load.ts';
import { bindMountLines, missingSettings } from './plan-end.ts';
import { findRenewals, renewVolumes, withRenewals } from './renew.ts';
import { takeOver } from './take-over.ts';
import { type HostedProject, type Move, warnOfOld } from './take-over-facts.ts';

export interface UpFlags extends ApplyFlags, RehearseFlags, SnapshotFlag {
  readonly rehearse?: boolean;
  readonly upgradePostgres?: boolean;
  readonly from?: string;
  readonly with?: readonly string[];
  readonly pull?: boolean;
  readonly deps?: boolean | undefined;
  readonly renewAnonVolumes?: boolean;
  readonly adopt?: readonly string[] | undefined;
  readonly empty?: readonly string[] | undefined;
  readonly refill?: readonly string[] | undefined;
}

/** Returns the exit status. */
export async function bringUp(
  cli: Cli,
  project: Loaded,
  flags: UpFlags,
  migration: Pick<Move, 'hosted' | 'together' | 'group'> = {},
): Promise<number> {
  const { hosted } = migration;
  const selected = selectServices(project);
  // A migration's plan says where each volume's data comes from.
  printFindings(
    cli,
    selected.findings.filter((finding) => !(flags.takeOver && isDirectoryNote(finding))),
  );

  // Reject invalid input before the build, which can take minutes.
  const { reading } = selected;
  if (selected.spec === undefined || reading === undefined)
    throw new SkepError('InvalidRequest', 'nothing was changed because of the errors above');
  const only = selected.only?.map(({ name }) => name);
  if (only !== undefined && flags.takeOver === true)
    throw new SkepError('InvalidRequest', '--take-over applies to a whole application', {
      field: '--take-over',
      hint: 'run the command without service names',
    });
  const uploads = { spec: selected.spec, fills: selected.fills };
  const refill = [...(flags.refill ?? [])];
  refuseUnknownRefill(uploads, refill);
  const adopt = parseAdoptFlags(flags.adopt);

  if (project.remark !== undefined) await confirmSideEffect(cli, project.remark, flags);

  // Build the images, and assemble the request.
  const keep = only === undefined ? await keptByProfile(cli, reading) : undefined;
  const { spec, warnings, missing } = keepsAllBuilds(selected, hosted, flags)
    ? {
        ...(await buildImages({ ...cli, note: () => undefined }, selected, { plan: true }, project.builds)),
        warnings: [],
        missing: [],
      }
    : await buildImages(cli, selected, flags, project.builds).catch(async (error: unknown) => {
        throw flags.takeOver ? error : await withMigrationHint(cli, uploads.spec.name, error);
      });
  const empty = flags.empty?.map((name) => volumeNamed(name, reading, spec));
  const noDeps = (only !== undefined && flags.deps === false) || undefined;
  const { pull, noSnapshot, upgradePostgres } = flags;
  const request = { spec, only, noDeps, keep, pull, refill, adopt, empty, noSnapshot, upgradePostgres };

  if (flags.rehearse === true) {
    for (const warning of warnings) cli.warn(`Warning: ${warning}`);
    return await rehearseRequest(cli, spec.name, request, flags);
  }

  // Builds, uploads and backup settings are the client's work, so the server's plan does not include them.
  const backups = await dueBackups(cli, spec.name, selected.backups);
  const renewals = flags.renewAnonVolumes ? await findRenewals(cli, spec, only) : [];
  const hooks: DeployHooks = {
    isReplanned: renewals.length > 0,
    amend: (plan) => withRenewals(withBackups(withBuilds(plan, warnings, missing), backups), renewals),
    async onConfirmed(plan) {
      await renewVolumes(cli, spec.name, renewals);
      // Listing a volume in `refill` makes the server record which version of the directory it holds.
      for (const name of await fillVolumes(cli, uploads, plan)) if (!refill.includes(name)) refill.push(name);
    },
    remarks: bindMountLines(spec),
    lines: await missingSettings(cli, reading.project, spec),
  };

  const code = await deploy(cli, {
    project: reading.project,
    ...migration,
    request,
    fills: selected.fills,
    flags,
    hooks,
  }).catch((error: unknown) => {
    throw withNetworkLine(error, reading, spec);
  });
  if (code === exitCodes.done && flags.detach && !flags.plan)
    cli.note('Unlike in Compose, -d does not wait for the services to start. To wait for them, add --wait.');
  return code === exitCodes.done ? await setBackups(cli, spec.name, backups) : code;
}

/** A migration that keeps the running image of every service with `build` does not need Docker on this machine. */
const keepsAllBuilds = ({ builds }: Loaded, hosted: HostedProject | undefined, { pull }: UpFlags): boolean =>
  !pull &&
  builds.every(({ service }) =>
    hosted?.containers.some(({ Config }) => Config.Labels?.[serviceLabel] === service),
  );

/** The fields in which a service's configuration and sources differ from what is deployed. Builds nothing. */
export async function undeployedChanges(cli: Cli, project: Loaded, service: string): Promise<string[]> {
  const { spec } = await buildImages(cli, selectServices(project), { plan: true }, project.builds);
  const plan = await fetchPlan(cli, spec.name, { spec, only: [service], noDeps: true });
  const { action, differences = [] } = plan.services.find(({ name }) => name === service) ?? {};
  return action === 'update'
    ? differences.map(({ field }) => field).filter((field) => field !== 'instances')
    : [];
}

/** Deploys the application, or migrates it from Swarm or Compose. Retries without the fields that a 0.5.0 server rejects. */
async function deploy(cli: Cli, deployment: Move): Promise<number> {
  const { request, flags, hooks } = deployment;
  const amend: DeployHooks['amend'] = async (plan) =>
    await hooks.amend(await checkDirectories(cli, deployment, plan));
  const send = (spec: ApplicationSpec): Promise<number> =>
    flags.takeOver === true
      ? takeOver(cli, { ...deployment, request: { ...request, spec } })
      : planAndApply(cli, spec.name, { ...request, spec }, flags, { ...hooks, amend });

  if (flags.takeOver !== true) await warnOfOld(cli, deployment);

  try {
    return await send(request.spec);
  } catch (error) {
    if (
      error instanceof SkepError &&
      /^spec\.(withoutRestartPolicy|.*\.onFailure)$/.test(error.field ?? '')
    ) {
      cli.warn(
        'Warning: until the server is upgraded, it restarts failed workers and rolls back every failed update',
      );
      const { withoutRestartPolicy: _names, ...spec } = withoutFailureActions(request.spec);
      return await deploy(cli, { ...deployment, request: { ...request, spec } });
    }
    if (error instanceof SkepError && /\.publish\.\d+\.mode$/.test(error.field ?? ''))
      return await send(withoutIngressMode(request.spec));
    const isConflict = error instanceof SkepError && error.code === 'ResourceExists';
    if (isConflict && !flags.takeOver) throw await withMigrationHint(cli, request.spec.name, error);
    throw error;
  }
}

/** The server only compares image names, but rebuilding an image that no cell has is a change too. */
function withBuilds(
  plan: ApplicationPlan,
  warnings: readonly string[],
  missing: readonly string[],
): ApplicationPlan {
  const lost = plan.hasChanges
    ? []
    : missing.map((image) => `image ${image} is not on any host. 'skep up' will rebuild it`);
  return {
    ...plan,
    hasChanges: plan.hasChanges || lost.length > 0,
    warnings: [...plan.warnings, ...warnings, ...lost],
  };
}

/** With `skep up SERVICE...`, drops the builds, uploads and backup settings of all other services. */
export function selectServices(loaded: Loaded): Loaded {
  const { only, builds, fills, backups = [] } = loaded;
  if (only === undefined) return loaded;
  const mounted = only.flatMap(({ lrp }) => volumeMounts(lrp).map(({ volume }) => volume));
  const builders = new Set(builds.map(({ service }) => service));
  // A service without `build` may use an image that another service builds.
  const containers = only.flatMap(({ name, lrp }) => [{ name, image: lrp.image }, ...(lrp.sidecars ?? [])]);
  const named = containers.flatMap(({ name, image }) => (builders.has(name) ? [] : fullImageName(image)));
  return {
    ...loaded,
    builds: builds.filter(
      ({ service, tags }) =>
        containers.some(({ name }) => name === service) ||
        tags.some((tag) => named.includes(fullImageName(tag))),
    ),
    fills: fills.filter(({ volume }) => mounted.includes(volume)),
    backups: backups.filter(({ volume }) => mounted.includes(volume)),
  };
}

/** As in Compose, services of inactive profiles keep running. */
async function keptByProfile(cli: Cli, { project, inactive }: Reading): Promise<string[] | undefined> {
  const view = inactive.length === 0 ? undefined : await applicationIfAny(cli, project.name);
  const kept =
    view?.services.filter(({ name, image }) => inactive.includes(name) && image !== undefined) ?? [];
  for (const { name, guid } of kept)
    cli.note(`${name} is left unchanged because its profile is not enabled. To remove it: skep rm ${guid}`);
  return some(kept.map(({ name }) => name));
}

/** Accepts a volume's key in the Compose file as well as its `name:`. */
function volumeNamed(typed: string, { project }: Reading, { volumes }: ApplicationSpec): string {
  const dockerName = project.volumes?.[typed]?.name;
  if (dockerName === undefined || volumes.some(({ name }) => name === typed)) return typed;
  return volumes.find(({ adopt }) => adopt === dockerName)?.name ?? typed;
}

function parseAdoptFlags(texts: readonly string[] | undefined): Record<string, CellId> | undefined {
  const pairs = texts?.map((text) => {
    const [, volume, cell] = /^([^=]+)=([^=]+)$/.exec(text) ?? [];
    if (volume !== undefined) return [volume, cell as CellId] as const;
    throw new SkepError(
      'InvalidRequest',
      `invalid --adopt value ${JSON.stringify(text)}: expected VOLUME=HOST`,
      {
        field: '--adopt',
        hint: 'for example --adopt data=host-b',
      },
    );
  });
  return pairs && Object.fromEntries(pairs);
}

/** Adds the file and line to the server's error about an unknown external network. */
function withNetworkLine(error: unknown, { project, sources }: Reading, spec: ApplicationSpec): unknown {
  if (!(error instanceof SkepError)) return error;
  const name = spec.externalNetworks.find((_name, at) => error.field === `spec.externalNetworks.${at}`);
  const [key] =
    Object.entries(project.networks ?? {}).find(([, one]) => one.external && one.name === name) ?? [];
  if (key === undefined) return error;
  const { file, line } = sources.place(['networks', key]);
  return new SkepError(error.code, `${file}:${line}: ${error.message}`, { hint: error.hint });
}
