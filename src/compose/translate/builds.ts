/** Derives the `docker build` options for a service. */
import { splitImage } from '../../model/image-name.ts';
import { holdsPassword } from '../../model/passwords.ts';
import { isRemote } from '../read/paths.ts';
import type { Build as Section } from '../read/project.ts';
import type { Job, Member } from './job.ts';

type Values = Readonly<Record<string, string>>;

export interface Build {
  readonly service: string;
  /** The local image name. In the cluster, the image gets a tag derived from its sources. */
  readonly image: string;
  /** All local names of the image. */
  readonly tags: readonly string[];
  /** Arguments for `docker build`, run from the project directory. Excludes the platform. */
  readonly args: readonly string[];
  /** Runs in the build context instead of `docker build`. `{image}` and `{platform}` are not yet substituted. */
  readonly command?: readonly string[] | undefined;
  /** An inline Dockerfile from the Compose file. */
  readonly input?: string | undefined;
  /** Build secrets, passed through the environment so that other users cannot read them. */
  readonly env: Values;
  /** The platforms that the file allows. Empty means all. */
  readonly platforms: readonly string[];
  /** The file requires a build even if the sources are unchanged. */
  readonly isAlwaysBuilt: boolean;
  /** The build uses an option that BuildKit ignores or rejects without buildx. */
  readonly needsOldBuilder: boolean;
  /** The inputs that determine the image's contents. */
  readonly sources: {
    readonly context: string;
    /** Undefined if the Dockerfile is in `input`, or if `command` is used. */
    readonly dockerfile: string | undefined;
    readonly contexts: Values;
    readonly args: Values;
    /** Other options that affect the image, excluding local paths. */
    readonly settings: unknown;
  };
}

/** Returns undefined if the image is pulled rather than built. */
export function buildOf(job: Job, member: Member): Build | undefined {
  const { name, service, location } = member;
  const { command } = member.extension.build ?? {};
  const { build = command && { context: '.' }, image: given } = service;
  if (build === undefined) return undefined;
  if (isPulled(service))
    return location
      .at(...(command ? ['x-skep', 'build'] : ['build']))
      .warn(
        'With pull_policy always, Skep pulls the image and never builds it. To build it, remove pull_policy.',
      );
  const image = imageOf(job, name, given);
  if (given && given !== image)
    location
      .at('image')
      .warn(`A build cannot be tagged with a digest, so the image is named ${image}. Remove the digest.`);
  if ((build.platforms?.length ?? 0) > 1)
    location
      .at('build', 'platforms')
      .warn(
        "Skep builds only for the hosts' platform. For a multi-platform image, build it elsewhere and set image.",
      );
  if (command === undefined) return dockerBuild(job, member, build, image);
  return {
    ...dockerBuild(job, member, forCommand(member, build), image),
    ...commandBuild(member, build, command),
  };
}

/** Returns the `build` options that still apply with a custom build command. */
function forCommand({ location }: Member, { context, tags, platforms, ...rest }: Section): Section {
  if (isRemote(context))
    location
      .at('build', 'context')
      .refuse('x-skep.build.command requires a local build context. Clone the repository first.');
  for (const [key, value] of Object.entries(rest)) {
    if (value === undefined || value === 'Dockerfile' || key.startsWith('x-')) continue;
    location
      .at('build', key)
      .warn(
        'This build option is ignored when x-skep.build.command is set. Pass the option to that command instead.',
      );
  }
  return { context, ...(tags && { tags }), ...(platforms && { platforms }) };
}

function commandBuild({ location }: Member, { context }: Section, command: readonly string[]) {
  location
    .at('x-skep', 'build', 'command')
    .note(
      "When the source files change, 'skep up' asks for confirmation and runs this command on your machine.",
    );
  return {
    command,
    sources: { context, dockerfile: undefined, contexts: {}, args: {}, settings: undefined },
  };
}

function dockerBuild(job: Job, member: Member, build: Section, image: string): Build {
  const { pull_policy: policy, platform } = member.service;
  const { context, dockerfile = 'Dockerfile', dockerfile_inline: input, platforms = [], network } = build;
  const { env, secrets, buildArgs } = secretsOf(job, member, build);
  const isWhole = isRemote(context) || dockerfile.startsWith('/');
  const file = input !== undefined ? undefined : isWhole ? dockerfile : `${context}/${dockerfile}`;
  const contexts = contextsOf(job, member, build);
  const tags = [image, ...(build.tags ?? [])];
  const settings = {
    target: build.target,
    network,
    label: pairs(build.labels).sort(),
    'add-host': build.extra_hosts?.map((line) => line.replace('=', ':')),
  };
  const ulimit = Object.entries(build.ulimits ?? {}).map(([key, limit]) =>
    typeof limit === 'number' ? `${key}=${limit}` : `${key}=${limit.soft}:${limit.hard}`,
  );
  const args = flagsOf({
    ...settings,
    tag: tags,
    file: file ?? '-',
    'build-arg': buildArgs,
    'build-context': pairs(contexts),
    ssh: pairs(build.ssh).map((pair) => pair.replace(/=$/, '')),
    secret: secrets,
    'cache-from': build.cache_from,
    'cache-to': build.cache_to,
    allow: build.entitlements,
    'shm-size': build.shm_size,
    'no-cache': build.no_cache,
    'no-cache-filter': build.no_cache_filter,
    pull: build.pull,
    ulimit,
  });
  const isOwnNetwork = !['default', 'host', 'none'].includes(network || 'default');
  return {
    service: member.name,
    image,
    tags,
    args: [...args, '--', context],
    input,
    env,
    platforms: platform ? [platform] : platforms,
    isAlwaysBuilt: Boolean(
      policy === 'build' || build.pull || build.no_cache || build.no_cache_filter?.length,
    ),
    needsOldBuilder: Boolean(build.shm_size) || ulimit.length > 0 || isOwnNetwork,
    sources: { context, dockerfile: file, contexts, args: build.args ?? {}, settings },
  };
}

const isPulled = ({ image, pull_policy: policy }: Member['service']): boolean =>
  Boolean(image) && policy === 'always';

function imageOf({ project }: Job, service: string, given: string | undefined): string {
  if (given && splitImage(given).digest === undefined) return given;
  return `${project.name}-${service}`
    .toLowerCase()
    .replace(/[^a-z\d]+/g, '-')
    .replace(/-$/, '');
}

const pairs = (map: Values = {}): string[] => Object.entries(map).map(([key, value]) => `${key}=${value}`);

const flagsOf = (
  options: Readonly<Record<string, readonly string[] | string | number | boolean | undefined>>,
): string[] =>
  Object.entries(options).flatMap(([flag, values]) =>
    [values].flat().flatMap((value) => (value ? `--${flag}=${value}` : [])),
  );

/** Resolves `service:NAME` contexts, which are Compose syntax that Docker does not understand. */
function contextsOf(job: Job, { location }: Member, build: Section): Values {
  const named = Object.entries(build.additional_contexts ?? {}).map(([key, place]) => {
    const [, name] = /^service:(.*)/.exec(place) ?? [];
    if (name === undefined) return [key, place] as const;
    const other = job.project.services[name];
    if (other?.build === undefined || isPulled(other))
      location
        .at('build', 'additional_contexts', key)
        .refuse(
          `Service ${name} is not being built. Enable its profile, or specify an image: docker-image://NAME.`,
        );
    return [key, `docker-image://${imageOf(job, name, other?.image)}`] as const;
  });
  return Object.fromEntries(named);
}

function secretsOf({ project }: Job, { location }: Member, build: Section) {
  const env: Record<string, string> = {};
  const secrets = (build.secrets ?? []).map(({ source, target = source }, at) => {
    const { file, content = '', external } = project.secrets?.[source] ?? {};
    const id = `id=${target.replace(/^\/run\/secrets\//, '')}`;
    if (external)
      location
        .at('build', 'secrets', at)
        .refuse('Cluster secrets are not available to builds. Use a file or an environment variable.');
    if (file !== undefined) return `${id},src=${file}`;
    env[`SKEP_BUILD_SECRET_${at}`] = content;
    return `${id},env=SKEP_BUILD_SECRET_${at}`;
  });
  // Docker reads a build argument that has no value from its environment.
  const buildArgs = Object.entries(build.args ?? {}).map(([key, value]) => {
    if (!holdsPassword(key, value)) return `${key}=${value}`;
    env[key] = value;
    return key;
  });
  return { env, secrets, buildArgs };
}
