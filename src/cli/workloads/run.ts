/** `skep run`: starts a new LRP. */

import { joinedText, unkeptText } from '../../api/volumes/kept-data.ts';
import { lrpNameOf } from '../../model/application-names.ts';
import { defaultDomain } from '../../model/defaults.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { maxInstances } from '../../model/instance-name.ts';
import { tcpPortsOf } from '../../model/service.ts';
import { noRouteNote } from '../../wording/workloads/autoscale-text.ts';
import { parseWhole } from '../core/quantity.ts';
import { applicationHere } from '../names/application-here.ts';
import { listLrps } from '../names/lookup.ts';
import { Command } from '../parsing/command.ts';
import { type WaitFlags, withGlobals, withWaitFlags } from '../parsing/flags.ts';
import { awaitEveryCell } from '../progress/await-every-cell.ts';
import { awaitLrp } from '../progress/await-lrp.ts';
import {
  addRoutes,
  checkRoutes,
  portOfNew,
  type RouteOption,
  tellReached,
  thenAddRoutes,
  withRouteOption,
} from '../routes/of-lrp.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { confirm, mayAsk } from '../session/prompt.ts';
import type { CliProcess } from '../terminal/io.ts';
import { tellImageData } from '../volumes/image-data.ts';
import { keepStandby, planStandby, standbyFlag } from '../volumes/standby.ts';
import { inFlags } from '../workload-flags/spec-flags.ts';
import { type AutoscaleFlags, autoscaleOf, withAutoscaleFlags } from './autoscale-flags.ts';
import { type LrpFlags, lrpFieldsOf, withLrpFlags } from './lrp-flags.ts';
import { type WatchFlags, watchImageOf, withWatchFlags } from './watch-flags.ts';

interface Flags extends AutoscaleFlags, LrpFlags, RouteOption, WaitFlags, WatchFlags {
  readonly instances: number;
  readonly everyCell?: boolean;
  readonly app?: string;
  readonly standby?: boolean;
}

const manual = `
A service, also called a long-running process (LRP), keeps a number of instances of an image
running. Skep restarts an instance when it exits, and replaces it on another host if its
host fails. For a one-off job, use 'skep task run'.

The command waits until every instance is running and ready. Without --check, an instance
only has to stay up for one second. If no host has enough capacity, the command exits with
status 5 and the instance starts once capacity is available. Pressing Ctrl-C does not stop
the service.

Specify checks as tcp:PORT, http:PORT/PATH or cmd:'COMMAND'. An instance that fails --check
three times in a row is restarted. One that fails --ready keeps running, but is marked as
not ready. Checks time out after 1 second, and run every 30 seconds on healthy instances.
You can override these defaults, as in http,timeout=5s,failures=5,every=10s:8080/ping.
To set the Host header or accept other statuses: http,host=shop.test,status=200-399:80/.

Containers in the same application reach the service as NAME, and those in other
applications as NAME.APP.skep.internal. They can use the ports given with -p or --expose,
and those the image exposes. -p 8080:80 publishes port 8080 on every host, regardless of
where the instances run. -p 80 picks a free port on each instance's host, which
'skep ps NAME' shows.

Sidecars start before the main container and stop after it. If a sidecar exits, the instance
is treated as crashed. To set a sidecar's variables, limits or checks, use
'skep update NAME:SIDECAR'.

Examples:
  $ skep run hello nginx:1.27 -n 3 -p 80 --check http:80/
  $ skep run worker registry.local/worker:7 -m 512 -e QUEUE=mail -- worker --verbose
  $ skep run db postgres:17 --expose 5432 --env-file db.env --ready tcp:5432 -d
  $ skep run shop nginx:1.27 -n 2 -p 8080:80 --allow-from 10.0.0.0/8
  $ skep run api registry.local/api:4 --sidecar cache=redis:7
  $ skep run blog ghost:5 --route blog.example.com
  $ skep run mail postfix:3 --app office -p 25:25 --egress tcp:0.0.0.0/0:25
  $ skep run edge haproxy:3 -n 3 --tag edge --max-per-cell 1 --host-port 80:80 --spread-by rack
  $ skep run coder registry.local/coder:2 --autoscale 2..10 --cpu-percent 70
  $ skep run shipper fluent-bit:3 --every-cell`;

export function runCommand(host: CliProcess): Command {
  const command = new Command('run')
    .description('Runs an image as a long-running service.')
    .usage('[OPTIONS] NAME IMAGE [-- COMMAND ARGUMENTS…]')
    .argument('<name>', 'service name (letters, digits, "_" and "-")')
    .argument('<image>', 'image to run, such as nginx:1.27')
    .argument('[command...]', "override the image's default command")
    .option(
      '-n, --instances <n>',
      'number of instances to run',
      (text) => parseWhole('-n', text, 0, maxInstances),
      1,
    )
    .option('--every-cell', 'run one instance on every eligible host, including hosts that join later')
    .option(
      '--app <app>',
      'application to add the service to; its containers can reach each other by name (default: default)',
    );
  withWatchFlags(withAutoscaleFlags(command));
  withLrpFlags(command).option(...standbyFlag);
  withRouteOption(command);
  withWaitFlags(command);
  command
    .details(manual)
    .plannable()
    .action((name: string, image: string, args: string[], flags: Flags) =>
      runCli(host, command, (cli) => run(cli, { name, image, args, flags })),
    );
  return withGlobals(command);
}

interface Input {
  readonly name: string;
  readonly image: string;
  readonly args: readonly string[];
  readonly flags: Flags;
}

/**
 * Skep stops extra instances only in a fresh domain, so create one that never expires. An existing record is left
 * alone, since another system may be refreshing it.
 */
async function ensureApplication({ client, signal }: Cli, name: string): Promise<void> {
  const { rows } = await client.call('listDomains', {}, { signal });
  if (rows.some((domain) => domain.name === name)) return;
  await inFlags(client.call('upsertDomain', { params: { name }, body: { ttlSeconds: 0 } }, { signal }));
}

/**
 * Catches Compose-style `run web migrate`, which would pull an image named `migrate` and run it forever. Scripts get
 * only a warning.
 */
async function askIfService(cli: Cli, { name, image }: Input): Promise<void> {
  const here = await applicationHere(cli);
  if (here === undefined) return;
  const lrps = await listLrps(cli, here).catch(() => []);
  if (!lrps.some(({ desired }) => desired.guid === lrpNameOf(here, name))) return;
  cli.warn(
    `${name} is a service in ${here}. To run a one-off command with its configuration: skep task run --like ${name} -- COMMAND`,
  );
  if (mayAsk(cli)) await confirm(cli, `Start a new service ${name} from image ${image} instead?`);
}

async function run(cli: Cli, input: Input): Promise<number> {
  const { client, signal } = cli;
  const { name, image, args, flags } = input;
  const { instances, everyCell, app } = flags;
  const fields = lrpFieldsOf(cli, flags, args);
  const autoscale = autoscaleOf(flags);
  await askIfService(cli, input);
  const routes = await checkRoutes(cli, name, flags);
  const declared = tcpPortsOf(fields);
  const port =
    routes.length === 0
      ? undefined
      : portOfNew(declared, flags.routePort, flags.detach !== true && instances > 0);
  const body = {
    guid: name,
    image,
    instances,
    ...(everyCell === true ? { everyCell } : {}),
    ...(app === undefined ? {} : { domain: app }),
    ...(autoscale && { autoscale }),
    watchImage: watchImageOf(flags) ?? undefined,
    ...fields,
    ...(port === undefined || declared.includes(port)
      ? {}
      : { expose: [...(fields.expose ?? []), { port }] }),
  };
  if (flags.standby === true) await planStandby(cli, { domain: defaultDomain, ...body });
  if (app !== undefined) await ensureApplication(cli, app);
  const { desired, notes = [] } = await inFlags(client.call('desireLrp', { body }, { signal }));
  // The server does not know that routes are about to be added.
  for (const note of notes) if (routes.length === 0 || note !== noRouteNote(desired)) cli.warn(note);
  if (flags.standby === true) await keepStandby(cli, name);
  if (port !== undefined) await addRoutes(cli, name, routes, port);
  const code = await thenAddRoutes(
    cli,
    name,
    port === undefined ? routes : [],
    port,
    follow(cli, desired, flags),
  );
  if (flags.detach !== true && !signal.aborted)
    await tellImageData(cli, { guid: name }, { container: unkeptText, volume: joinedText }, notes);
  if (code !== 0) return code;
  return await tellReached(cli, name, routes, desired.service !== undefined && flags.detach !== true);
}

async function follow(cli: Cli, desired: DesiredLrp, flags: Flags): Promise<number> {
  const { client, signal } = cli;
  const guid = desired.guid;
  if (cli.format === 'name') cli.print(guid);
  if (flags.detach === true) {
    if (isMachineOutput(cli)) await printData(cli, desired);
    else cli.note(`Created ${guid}. To check its progress: skep ps ${guid}`);
    return 0;
  }
  const { timeout: timeoutMs } = flags;
  const takeBack = `skep rm ${guid}`;
  const code =
    desired.everyCell === true
      ? await awaitEveryCell(cli, { desired, timeoutMs, takeBack })
      : await awaitLrp(cli, { guid, wanted: desired.instances, desired, timeoutMs, takeBack });
  if (isMachineOutput(cli))
    await printData(cli, await client.call('getLrp', { params: { guid: guid as ProcessGuid } }, { signal }));
  return code;
}
