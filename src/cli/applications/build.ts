/** Builds the images of an application with this machine's Docker, and sends them to the cells. */

import { hash } from 'node:crypto';
import { uncheckedImageText } from '../../api/images/image-copies.ts';
import { SkepError } from '../../base/core/errors.ts';
import { allPages } from '../../client/pages.ts';
import {
  type Architecture,
  architectureFor,
  type BuildCell,
  dockerPlatform,
} from '../../compose/translate/build-platform.ts';
import type { Build } from '../../compose/translate/builds.ts';
import type { ApplicationService, ApplicationSpec } from '../../model/application.ts';
import { serviceNamesOf } from '../../model/application-names.ts';
import { cellLabels } from '../../model/cell-labels.ts';
import type { DesiredLrpSpec } from '../../model/desired-lrp.ts';
import { fullImageName, splitImage } from '../../model/image-name.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { pushAll } from '../images/push.ts';
import { unlessUnauthorized } from '../names/lookup.ts';
import type { Cli } from '../session/cli.ts';
import { commandWarning, runBuildCommand } from './build-command.ts';
import { canPullBases, findLocalBase, runBuild } from './build-docker.ts';
import { type BuildEnvironment, type Inputs, inputsOf } from './build-inputs.ts';
import { forRehearsal, rehearsalTag, tagIfRehearsed } from './build-rehearsal.ts';
import type { Loaded } from './load.ts';

interface BuildFlags {
  /** Previews the build without building or pushing anything. */
  readonly plan?: boolean;
  readonly pull?: boolean;
  /** `false` rebuilds without Docker's cache. */
  readonly cache?: boolean;
  readonly rehearse?: boolean;
}

interface Site extends BuildEnvironment, BuildFlags {
  readonly cli: Cli;
  readonly application: string;
  /** In plan mode, warnings such as the build commands that would run. */
  readonly warnings: Set<string>;
  /** For a plan: the images that no cell has. */
  readonly missing: Set<string>;
  /** The latest build in this run for each local image name. */
  readonly made: Map<string, { readonly build: Build; readonly platform: string | undefined }>;
}

interface Built {
  /** The image's name in the cluster. */
  readonly image: string;
  /** The image's CPU architecture, if only some cells can run it. */
  readonly arch: string | undefined;
}

/**
 * Returns the spec with the image names used in the cluster. Each name contains a hash of the sources, so unchanged
 * sources cause no rebuild and replace no instances.
 * @param all every build in the file, since one that `skep up SERVICE` skips may still be another's base
 */
export async function buildImages(
  cli: Cli,
  loaded: Loaded,
  flags: BuildFlags,
  all: readonly Build[],
): Promise<{
  readonly spec: ApplicationSpec;
  readonly warnings: readonly string[];
  readonly missing: readonly string[];
}> {
  const { spec, builds, reading } = loaded;
  if (spec === undefined || reading === undefined)
    throw new SkepError('InvalidRequest', 'the Compose files contain errors');
  if (builds.length === 0) return { spec, warnings: [], missing: [] };
  const { client, signal } = cli;
  const cells = await cellsOf(cli);
  const asked = client.call('getApplicationSpec', { params: { name: spec.name }, query: {} }, { signal });
  const running = (await asked.catch(ifNotFound))?.spec.services;
  const site: Site = {
    ...flags,
    cli,
    signal,
    builds: all,
    folder: reading.folder,
    application: spec.name,
    made: new Map(),
    warnings: new Set(),
    missing: new Set(),
    findLocalBase: (image) => findLocalBase(cli, image),
  };
  const byService = new Map<string, Built>();
  // A service without `build` may use an image that another service builds.
  const byImage = new Map<string, Built>();
  const containers = spec.services.flatMap((one) =>
    serviceNamesOf(one).map((name) => ({ ...one, name, main: one.name })),
  );
  for (const { name, lrp, main } of containers) {
    const build = builds.find(({ service }) => service === name);
    if (build === undefined || byService.has(name)) continue;
    const before = running?.find((one) => one.name === main)?.lrp;
    const ran = name === main ? before : before?.sidecars?.find((one) => one.name === name);
    const { platform, arch } = platformOf(
      cli,
      build,
      architectureFor(lrp.placement, cells, before?.placement.arch),
    );
    const built = { image: await provide(site, build, platform, ran?.image), arch };
    byService.set(name, built);
    for (const tag of build.tags) byImage.set(fullImageName(tag), built);
  }
  const services = spec.services.map((one) => ({
    ...one,
    lrp: withImages(one, (name, image) => byService.get(name) ?? byImage.get(fullImageName(image))),
  }));
  return { spec: { ...spec, services }, warnings: [...site.warnings], missing: [...site.missing] };
}

function withImages(
  { name, lrp }: ApplicationService,
  builtFor: (service: string, image: string) => Built | undefined,
): DesiredLrpSpec {
  const main = builtFor(name, lrp.image);
  // Only a sidecar with `after` can come from a Compose service.
  const others = lrp.sidecars?.map((one) => builtFor(one.after ? one.name : '', one.image)) ?? [];
  const arch = [main, ...others].find((one) => one?.arch !== undefined)?.arch;
  const sidecars = lrp.sidecars?.map((one, at) => ({ ...one, image: others[at]?.image ?? one.image }));
  return {
    ...lrp,
    image: main?.image ?? lrp.image,
    ...(sidecars && { sidecars }),
    placement: { ...(arch !== undefined && { arch }), ...lrp.placement },
  };
}

function platformOf(cli: Cli, { service, platforms }: Build, { arch, isPinned }: Architecture) {
  const wanted = arch === undefined ? undefined : dockerPlatform(arch);
  const fitting = platforms.find((one) => `${one}/`.startsWith(`${wanted}/`));
  const platform = fitting ?? platforms[0] ?? wanted;
  if (!isPinned || (platforms.length > 0 && fitting === undefined)) return { platform, arch: undefined };
  cli.note(
    `${service} is built for ${platform} and will run only on matching hosts. To choose another CPU architecture, set "platform".`,
  );
  return { platform, arch };
}

/**
 * Ensures that the cluster has the image, and returns its name there.
 * @param before the service's current image
 */
async function provide(site: Site, build: Build, platform: string | undefined, before: string | undefined) {
  const { cli } = site;
  const { service, image } = build;
  const repository = splitImage(image).name;
  // Two applications may build the same sources, and a push from one must not affect the other.
  const nameOf = (...sums: string[]): string =>
    `${repository}:built-${hash('sha256', [site.application, platform, ...sums].join()).slice(0, 16)}`;
  const inputs = await inputsOf(site, build);
  let name = nameOf(inputs.hash);
  let pushed = await pushedAs(cli, name);
  if (pushed?.isOnCells !== true || inputs.isAlwaysBuilt || site.pull === true || site.cache === false) {
    if (site.plan === true) {
      if (pushed?.silent) site.warnings.add(uncheckedImageText(name, pushed.silent));
      else if (pushed?.isOnCells === false) site.missing.add(name);
      for (const one of [...inputs.bases, build])
        if (one.command) site.warnings.add(commandWarning(one, { folder: site.folder, platform }));
      cli.note(`'skep up' will build ${image} first, and update ${service} if the image changes.`);
    } else {
      await make(site, build, inputs, platform);
      // If a file changed during the build, the image could contain either version. Use a name that no later sources
      // will match.
      const after = await inputsOf(site, build);
      if (after.hash !== inputs.hash) name = nameOf(inputs.hash, after.hash);
      await sendImage(cli, site.rehearse ? rehearsalTag(build) : image, name);
      pushed = await pushedAs(cli, name);
    }
  } else if (!site.plan && !site.rehearse && pushed.id !== undefined)
    await tagIfRehearsed(cli, build, pushed.id);
  const isBuiltBefore = before?.startsWith(`${repository}:built-`) === true;
  if (before === undefined || before === name || !isBuiltBefore) return name;
  // Different sources can produce the same image, for example if the Dockerfile does not copy the changed file.
  if (pushed?.id !== undefined && pushed.id === (await pushedAs(cli, before))?.id) return before;
  if (/:built-[a-f\d]{12}$/.test(before))
    cli.note(
      `The image for ${service} was built by an older Skep version that did not record a hash of the source files. The image may be replaced once even if those files are unchanged.`,
    );
  return name;
}

async function make(site: Site, build: Build, inputs: Inputs, platform: string | undefined): Promise<void> {
  for (const one of [...inputs.bases, build]) {
    const last = site.made.get(fullImageName(one.image));
    if (last?.build === one && last.platform === platform) continue;
    const { bases, localBases } = one === build ? inputs : await inputsOf(site, one);
    const pull = site.pull === true && (await canPullBases(site.cli, localBases));
    const named = site.rehearse ? await forRehearsal(site.cli, one, bases) : one;
    const uncached = site.cache === false ? { ...named, args: ['--no-cache', ...named.args] } : named;
    await (one.command ? runBuildCommand : runBuild)(site.cli, uncached, {
      folder: site.folder,
      platform,
      pull,
    });
    site.made.set(fullImageName(one.image), { build: one, platform });
  }
}

export async function sendImage(cli: Cli, image: string, name: string): Promise<void> {
  // Keep standard output free for the plan.
  const aside: Cli = { ...cli, format: 'table', print: cli.note };
  const code = await pushAll(aside, { image }, { as: name }).catch((error: unknown) => {
    if (!(error instanceof SkepError) || error.field !== 'platform') throw error;
    const hint = 'remove "platform" and "build.platforms" from the service to build for the hosts\' platform';
    throw new SkepError(error.code, error.message, { hint });
  });
  if (code !== exitCodes.done)
    throw new SkepError(
      'Unavailable',
      `could not send ${name} to some hosts; the application was not changed`,
    );
}

/** Returns undefined if the server is too old to have this endpoint. */
const pushedAs = ({ client, signal }: Cli, image: string) =>
  client.call('getPushedImage', { query: { image } }, { signal }).catch(ifNotFound);

function ifNotFound(error: unknown): undefined {
  if (!(error instanceof SkepError) || error.code !== 'ResourceNotFound') throw error;
}

async function cellsOf({ client, signal }: Cli): Promise<BuildCell[]> {
  const views = await allPages((after) =>
    client.call('listCells', { query: after === undefined ? {} : { after } }, { signal }),
  );
  // With one CPU architecture it does not matter which cells are servers.
  const isMixed = new Set(views.map(({ presence }) => presence.arch)).size > 1;
  const servers = isMixed ? (await unlessUnauthorized(client.call('status', {}, { signal })))?.servers : [];
  return views.map(({ presence, spec }) => ({
    ...presence,
    labels: cellLabels(presence, spec),
    isServer: servers?.some(({ server }) => server === presence.cellId) ?? presence.serving?.is === true,
  }));
}
