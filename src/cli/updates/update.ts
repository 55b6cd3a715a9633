/** `skep update`: changes what an LRP runs. The cluster replaces the instances, and this command watches it. */

import type { RouteInput } from '../../api/endpoints.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { maxInstances } from '../../model/instance-name.ts';
import { hasPipeline, hidesFailures } from '../../model/pipeline.ts';
import { lrpOfSidecar } from '../../model/sidecar-definition.ts';
import { parseWhole, wrongValue } from '../core/quantity.ts';
import { splitSidecar } from '../core/target.ts';
import { findContainer, requireWholeName } from '../names/lookup.ts';
import { Command, Option } from '../parsing/command.ts';
import { collect, withGlobals } from '../parsing/flags.ts';
import { type PolicyFlags, policyOf, withPolicyFlags } from '../progress/policy-flags.ts';
import {
  checkRoutes,
  type RouteOption,
  tellReached,
  thenAddRoutes,
  withRouteOption,
} from '../routes/of-lrp.ts';
import { type Cli, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { planStandby, standbyFlag, thenKeepStandby } from '../volumes/standby.ts';
import {
  type AutoscaleFlags,
  autoscaleOf,
  withAutoscaleFlags,
  withAutoscaleResets,
} from '../workloads/autoscale-flags.ts';
import { type LrpFlags, lrpFieldsOf, withLrpFlags } from '../workloads/lrp-flags.ts';
import { type WatchFlags, watchImageOf, withWatchFlags, withWatchResets } from '../workloads/watch-flags.ts';
import { carryOut } from './begin.ts';
import { resetFields, withResetFlags } from './reset-flags.ts';
import { beforeOfSidecar, refuseHidden, sidecarChange, sidecarNamed } from './sidecar-change.ts';
import { joinUpdate, type SteerFlags, withSteerFlags } from './steer.ts';
import { changeOf, unknownNames } from './update-change.ts';

interface Flags extends AutoscaleFlags, LrpFlags, RouteOption, PolicyFlags, SteerFlags, WatchFlags {
  readonly image?: string;
  readonly upgradePostgres?: boolean;
  readonly imageUpgradesData?: boolean;
  readonly standby?: boolean;
  readonly instances?: number;
  readonly everyCell?: boolean;
  readonly envRm?: readonly string[];
  readonly secretRm?: readonly string[];
  readonly fileRm?: readonly string[];
  readonly volumeRm?: readonly string[];
  readonly labelRm?: readonly string[];
  readonly sidecarRm?: readonly string[];
  readonly canary?: number;
  readonly before?: string;
}

const manual = `
Accepts the same options as 'skep run', and changes only those you specify. To reset an
option, prefix it with --no-, as in --no-memory, --no-check, --no-env or --no-entrypoint.
--no-command restores the image's default command.

Repeatable options, including --download and --setup, replace the whole list. The exceptions
are:
  -e, --label       add or replace one entry
  --secret, --file  add or replace one entry at its latest version; a bare NAME keeps its options
  --volume          adds a mount, or replaces the one at the same path
  --sidecar         adds a sidecar or changes its image, as does NAME:SIDECAR with --image
  --route           adds a route after the update; use 'skep route' to change or remove it

Changes to DNS names, -p 8080:80, --may-reach, --egress, --autoscale, --watch-image and
--auto-update take effect immediately, without replacing instances. 'skep image watched'
shows the results of registry checks.

The command shows the plan and asks for confirmation. Skep then performs a rolling update,
stopping each old instance once its replacement is healthy. An instance with a writable
mount stops before its replacement starts. If a new instance crashes, stays unhealthy or
cannot be scheduled, all instances are rolled back. If the new image may have changed data,
the update pauses instead. The cluster monitors the service for one minute after the last
replacement. When run in a terminal, the command returns without waiting for this.

The update continues if you press Ctrl-C. You can use --watch, 'skep pause', 'skep resume'
and 'skep cancel' from any terminal. 'skep history NAME' lists earlier versions, and
'skep rollback NAME' restores one.

The exit status is 0 if the service or its --canary instances were updated, 1 if the update
was rolled back, 4 if another update superseded it, and 9 if it is paused.

Examples:
  $ skep update web --image registry.local/web:8
  $ skep update web -e LEVEL=debug --env-rm TRACE -m 512 --message "find the leak"
  $ skep update web --image registry.local/web:9 --canary 1 --before 'bin/migrate'
  $ skep update web:vpn --image gluetun:3 --cap-add NET_ADMIN --check http:9999/
  $ skep update web --no-every-cell -n 3
  $ skep update web -p 8080:80 --allow-from 10.0.0.0/8
  $ skep update web --autoscale 0..10 --requests 50 --sleep-after 30m
  $ skep resume web`;

export function updateCommand(host: CliProcess): Command {
  const command = new Command('update')
    .description("Changes a service's image, command or options, and replaces its instances.")
    .usage('[OPTIONS] NAME[:SIDECAR] [-- COMMAND ARGUMENTS…]')
    .argument('<name>', 'service name; append :SIDECAR to update a sidecar')
    .argument('[command...]', 'new command to run')
    .option(
      '--image <image>',
      'new image; if the name is unchanged, Skep checks the registry for a newer version',
    )
    .option('-n, --instances <n>', 'number of instances to run', (text) =>
      parseWhole('-n', text, 0, maxInstances),
    )
    .option('--every-cell', 'run one instance on every eligible host, including hosts that join later')
    .option(
      '--no-every-cell',
      'switch back to a fixed instance count; keeps the current count unless you pass -n',
    );
  withAutoscaleResets(withAutoscaleFlags(command));
  withWatchResets(withWatchFlags(command));
  withResetFlags(withLrpFlags(command).option(...standbyFlag));
  withRouteOption(command)
    .option('--env-rm <name>', 'remove this environment variable (repeatable)', collect)
    .option('--secret-rm <name>', 'remove this secret from the service (repeatable)', collect)
    .option('--file-rm <name>', 'remove this file from the service (repeatable)', collect)
    .option('--volume-rm <path>', 'remove a mount by path or volume name; its data is kept', collect)
    .option('--sidecar-rm <name>', 'remove this sidecar (repeatable)', collect)
    .option('--label-rm <name>', 'remove this label (repeatable)', collect)
    .optionsGroup('PostgreSQL:')
    .option('--upgrade-postgres', "upgrade PostgreSQL data to the image's major version; stops the database")
    .option(
      '--image-upgrades-data',
      'skip the PostgreSQL version check, because the image upgrades its own data',
    );
  withPolicyFlags(command)
    .option(
      '--canary <n>',
      "replace this many instances, then wait for 'skep resume' or 'skep cancel'",
      (text) => parseWhole('--canary', text, 1, maxInstances),
    )
    .addOption(
      new Option(
        '--before <command>',
        'run this command once with the new image before updating; the update is cancelled if the command fails or takes over 1h',
      ).argParser(parseScript),
    );
  withSteerFlags(command)
    .details(manual)
    .plannable()
    .action((target: string, args: string[], flags: Flags) =>
      runCli(host, command, async (cli) => {
        const [typed, typedSidecar] = splitSidecar(target);
        const { view, sidecar } = await findContainer(cli, typed);
        const { desired } = view;
        // A service that runs as a sidecar matches only by its full name.
        const name = sidecar === undefined ? typed : desired.guid;
        const request = requestOf(cli, desired, typedSidecar ?? sidecar, args, flags);
        if (flags.watch === true)
          return await joinUpdate(
            cli,
            desired.guid,
            flags,
            (request ?? flags.route ?? flags.standby) !== undefined,
          );
        requireWholeName(name, desired.guid);
        return await update(cli, desired, request, flags);
      }),
    );
  return withGlobals(command);
}

async function update(
  cli: Cli,
  desired: DesiredLrp,
  request: ReturnType<typeof requestOf>,
  flags: Flags,
): Promise<number> {
  const { guid } = desired;
  const standby = flags.standby === true;
  if (standby)
    await planStandby(cli, {
      guid,
      domain: desired.domain,
      everyCell: flags.everyCell ?? desired.everyCell,
      mounts: request?.change?.mounts ?? desired.mounts,
      sidecars: desired.sidecars,
    });
  const routes = await checkRoutes(cli, guid, flags);
  if (request === undefined && routes.length === 0 && !standby) throw nothingNamed(guid);
  for (const route of routes) cli.note(`Route ${route} will point to ${guid}.`);
  const work = request === undefined ? Promise.resolve(0) : carryOut(cli, guid, request, flags);
  if (standby && flags.plan === true) cli.note(`Standby copies will be enabled for the volumes of ${guid}.`);
  if (flags.plan === true) return await work;
  const code = await thenAddRoutes(
    cli,
    guid,
    routes,
    flags.routePort,
    standby ? thenKeepStandby(cli, guid, work) : work,
  );
  if (code !== 0) return code;
  return await tellReached(cli, guid, routes, request?.service !== undefined && flags.detach !== true);
}

function parseScript(text: string): string {
  if (text.trim() === '') throw wrongValue('--before', text, "a command such as 'bin/migrate --all'");
  return text;
}

/** Returns undefined if no change was specified. */
function requestOf(
  cli: Cli,
  desired: DesiredLrp,
  name: string | undefined,
  args: readonly string[],
  flags: Flags,
) {
  refuseImage(desired.guid, args);
  const {
    image,
    instances,
    everyCell,
    envRm = [],
    labelRm = [],
    secretRm = [],
    fileRm = [],
    volumeRm = [],
    sidecarRm = [],
    canary,
    before,
  } = flags;
  const given = { ...(image === undefined ? {} : { image }), ...lrpFieldsOf(cli, flags, args) };
  const named = { given, reset: resetFields(flags), envRm, labelRm, secretRm, fileRm, volumeRm, sidecarRm };
  const sidecar = name === undefined ? undefined : sidecarNamed(desired, name, image);
  const changed = sidecar ? lrpOfSidecar(desired, sidecar) : desired;
  for (const line of unknownNames(changed, named)) cli.warn(line);
  const { service, sharedMounts, ...own } = changeOf(changed, named);
  const change = sidecar ? sidecarChange(desired, sidecar, own) : own;
  refuseHidden(desired.guid, change);
  if (sidecar && before !== undefined) throw beforeOfSidecar(desired.guid, sidecar.name);
  if (
    before !== undefined &&
    (hidesFailures(before) || (hasPipeline(before) && !before.includes('pipefail')))
  )
    cli.warn(
      "Warning: Skep sees only the exit status of the last command in --before. Join commands with &&, and run 'set -o pipefail' in any shell that has a pipeline.",
    );
  const autoscale = autoscaleOf(flags, desired.autoscale);
  const isSame = Object.keys(change).length === 0 && service === undefined && autoscale === undefined;
  const watchImage = watchImageOf(flags, desired.watchImage);
  if (isSame && [watchImage, sharedMounts, instances, everyCell].every((one) => one === undefined))
    return undefined;
  const request: RouteInput<'startUpdate'>['body'] = {
    change,
    ...(service === undefined ? {} : { service }),
    ...(instances === undefined ? {} : { instances }),
    ...(everyCell === undefined ? {} : { everyCell }),
    ...(autoscale === undefined ? {} : { autoscale }),
    ...(watchImage === undefined ? {} : { watchImage }),
    ...(sharedMounts === undefined ? {} : { sharedMounts }),
    ...policyOf(flags),
    upgradePostgres: flags.upgradePostgres,
    imageUpgradesData: flags.imageUpgradesData,
    ...(canary === undefined ? {} : { canary }),
    ...(before === undefined ? {} : { before: ['/bin/sh', '-c', before] }),
  };
  return request;
}

/** Rejects an image after the name, as in `skep run`, since it would be treated as the command. */
function refuseImage(guid: string, [first = '', ...rest]: readonly string[]): void {
  if (rest.length > 0 || !/^[\w./-]+:[\w.-]+$/.test(first)) return;
  throw new SkepError('InvalidRequest', `${JSON.stringify(first)} is an image, not a command`, {
    field: 'command',
    hint: `skep update ${guid} --image ${first}`,
  });
}

const nothingNamed = (guid: string): SkepError =>
  new SkepError('InvalidRequest', `no changes specified for ${guid}`, {
    hint: `for example: skep update ${guid} --image IMAGE. To watch an update in progress: skep update --watch ${guid}`,
  });
