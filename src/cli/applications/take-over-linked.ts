/** Finds the Compose projects that share a network with the one being migrated, and migrates them all. */

import { existsSync } from 'node:fs';
import { posix, resolve } from 'node:path';
import { applicationOf } from '../../api/applications/compose-projects.ts';
import { SkepError } from '../../base/core/errors.ts';
import {
  adoptedNetworks,
  aloneHint,
  inStartOrder,
  type LinkedProject,
  linkedContainers,
  refuseClosedPorts,
} from '../../compose/take-over/links.ts';
import { cut } from '../../compose/translate/location.ts';
import { isHandedBack } from '../../model/migration.ts';
import type { Line } from '../core/escape.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { unlessNotFound } from '../names/find-application.ts';
import type { Cli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import { bringUp, type UpFlags } from './bring-up.ts';
import { printFindings } from './check.ts';
import { type Loaded, loadApplication } from './load.ts';
import { declareNetworks } from './networks.ts';
import type { HostedProject } from './take-over-facts.ts';
import { GroupFailure, type GroupMember, MigrationGroup } from './take-over-group.ts';
import { findHostedProject } from './take-over-source.ts';

interface Linked extends LinkedProject {
  readonly loaded: Loaded;
  readonly hosted: HostedProject;
}

type Link = ReturnType<typeof linkedContainers>[number];

const composeLabel = (labels: Link['labels'], name: string) => labels?.[`com.docker.compose.project.${name}`];

/** Returns the exit status. */
export async function migrateWithLinked(cli: Cli, loaded: Loaded, flags: UpFlags): Promise<number> {
  const { reading, spec, only, texts = [] } = loaded;
  // `bringUp` reports the error.
  if (reading === undefined || spec === undefined || only !== undefined)
    return await bringUp(cli, loaded, flags);

  const hosted = await findHostedProject(cli, reading.project, spec, flags.from);
  if (hosted === undefined || flags.alone) return await bringUp(cli, loaded, flags, { hosted });

  const all = await findLinked(cli, { loaded, project: reading.project, spec, hosted, texts }, flags);
  if (all.length === 1) return await bringUp(cli, loaded, flags, { hosted });
  refuseClosedPorts(all);
  return await migrateAll(cli, all, flags);
}

/** Returns the first project, and all that it is connected to directly or through others. */
async function findLinked(cli: Cli, first: Linked, flags: UpFlags): Promise<Linked[]> {
  const { host } = first.hosted;
  const all = [first];
  for (const { spec, hosted } of all)
    for (const link of linkedContainers(hosted)) {
      const name = link.project && applicationOf(link.project);
      if (all.some((one) => one.spec.name === name)) continue;
      if (!link.isRunning && !(name && (await wasInterrupted(cli, name)))) continue;

      const cutOff = `${spec.name} shares network ${link.network} with container ${link.name}`;
      if (name === undefined)
        throw new SkepError(
          'InvalidStateTransition',
          `${cutOff}, which is not a Compose service and cannot migrate with it`,
          {
            hint: `stop that container, or add it to a Compose project. ${aloneHint}`,
          },
        );

      const loaded = await loadLinked(cli, first, name, link, flags);
      if (loaded === undefined)
        throw new SkepError(
          'InvalidRequest',
          `${cutOff}, so project ${name} must migrate too, but its Compose file was not found`,
          {
            hint: `specify your copy of that project: --with ${name}=DIRECTORY. ${aloneHint}`,
          },
        );
      if (loaded.reading === undefined || loaded.spec === undefined) {
        printFindings(cli, loaded.findings);
        throw new SkepError('InvalidRequest', `${cutOff}, but project ${name} has the errors above`, {
          hint: `fix them. ${aloneHint}`,
        });
      }

      const { project } = loaded.reading;
      const found = await findHostedProject(cli, project, loaded.spec, host);
      if (found === undefined)
        throw new SkepError(
          'InvalidStateTransition',
          `${cutOff}, but ${host} does not let Skep migrate project ${name}`,
          { hint: aloneHint },
        );
      all.push({ loaded, project, spec: loaded.spec, hosted: found, texts: loaded.texts ?? [] });
    }
  return all;
}

/** An earlier run stopped the project's containers, and Skep has not taken over yet. */
async function wasInterrupted(cli: Cli, name: string): Promise<boolean> {
  const { migration } =
    (await unlessNotFound(cli.client.call('getMigration', { params: { name } }, cli))) ?? {};
  return migration !== undefined && migration.deployed === undefined && !isHandedBack(migration);
}

/** Without `--with`, expects the projects' directories to be arranged as they are on the host. */
async function loadLinked(
  cli: Cli,
  first: Linked,
  name: string,
  { labels }: Link,
  flags: UpFlags,
): Promise<Loaded | undefined> {
  const remote = composeLabel(labels, 'working_dir');
  const firstRemote = composeLabel(first.hosted.containers[0]?.Config.Labels, 'working_dir');
  const [, given] = flags.with?.map((pair) => cut(pair, '=')).find(([project]) => project === name) ?? [];
  const directory =
    given ??
    (remote &&
      firstRemote &&
      resolve(first.loaded.reading?.folder ?? '.', posix.relative(firstRemote, remote)));
  if (!directory || !existsSync(directory)) return undefined;

  // Use the files that Compose was given, if this copy has them.
  const localFiles = (label: string): string[] | undefined => {
    const paths = composeLabel(labels, label)
      ?.split(',')
      .map((path) => resolve(directory, posix.relative(remote ?? '/', path)));
    return paths?.every((path) => existsSync(path)) ? paths : undefined;
  };
  return await loadApplication(cli, {
    projectName: name,
    projectDirectory: directory,
    file: localFiles('config_files'),
    envFile: localFiles('environment_file'),
  });
}

async function migrateAll(cli: Cli, all: readonly Linked[], flags: UpFlags): Promise<number> {
  const order = inStartOrder(all);
  const projects = order.map(({ member }) => member.spec.name);
  // The flags that name volumes, and structured output, belong to the project that the command was run for.
  const migrate = (on: Cli, one: Linked, more: Partial<UpFlags>, group?: GroupMember) => {
    const isFirst = one === all[0];
    const own = isFirst ? flags : { ...flags, empty: undefined, refill: undefined, adopt: undefined };
    const output: Cli = isFirst || on.format === 'table' ? on : { ...on, format: 'table', print: on.note };
    return bringUp(
      output,
      one.loaded,
      { ...own, ...more },
      {
        hosted: one.hosted,
        together: projects,
        group,
      },
    ).catch((error: unknown) => {
      throw inProject(one.spec.name, error);
    });
  };

  const planning = flags.plan ? cli : { ...cli, format: 'table' as const, print: cli.note };
  const plans: number[] = [];
  for (const { member } of order) plans.push(await migrate(planning, member, { plan: true }));
  cli.note(
    `These projects share a network, so they migrate together: ${projects.join(', ')}. If one fails, all are rolled back.`,
  );
  if (flags.plan) return Math.max(...plans);
  await confirm(cli, `Migrate ${projects.join(', ')}?`);

  // Once for all projects, because concurrent changes to the settings would overwrite each other.
  await declareNetworks(
    cli,
    all.flatMap(({ spec, hosted }) => adoptedNetworks(spec, hosted.containers)),
  );

  const group = new MigrationGroup(
    cli,
    order.map(({ member, needs }) => ({ name: member.spec.name, needs })),
  );
  const results = await Promise.allSettled(
    order.map(({ member }, at) => {
      const { output, begin } = sharedOutput(cli, member.spec.name);
      return group.run(at, (steps) => migrate(output, member, {}, { ...steps, begin }));
    }),
  );

  const errors = results.flatMap((one) => (one.status === 'rejected' ? [one.reason as unknown] : []));
  const cause = errors.find((error) => !(error instanceof GroupFailure));
  if (cause !== undefined) throw cause;
  return Math.max(...results.map((one) => (one.status === 'fulfilled' ? one.value : exitCodes.done)));
}

const inProject = (name: string, error: unknown): unknown =>
  error instanceof SkepError && !(error instanceof GroupFailure)
    ? new SkepError(error.code, `${name}: ${error.message}`, {
        field: error.field,
        hint: error.hint,
        cause: error,
      })
    : error;

/** Prefixes each line with the project's name. Stays silent until `begin`, because the plan has already been shown. */
function sharedOutput(cli: Cli, name: string) {
  let hasBegun = false;
  const prefixed = (say: Cli['note']) => (line: Line) => {
    if (hasBegun) say(typeof line === 'string' ? `[${name}] ${line}` : line);
  };
  const { stderr } = cli.io;
  const output: Cli = {
    ...cli,
    flags: { ...cli.flags, yes: true, input: false },
    // Progress that redraws in place would overwrite the other projects' lines.
    io: {
      ...cli.io,
      stderr: { write: (data) => stderr.write(data), once: (...args) => stderr.once(...args) },
    },
    print: prefixed(cli.print),
    note: prefixed(cli.note),
    warn: prefixed(cli.warn),
  };
  return { output, begin: () => void (hasBegun = true) };
}
