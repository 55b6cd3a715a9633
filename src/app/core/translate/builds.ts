/** What `docker build` must be told for a service. */
import { splitImage } from '../../../model/image-name.ts';
import { holdsPassword } from '../../../model/passwords.ts';
import { isRemote } from '../read/paths.ts';
import type { Job, Member } from './job.ts';

export interface Build {
  readonly service: string;
  /** The name of the image on this machine. In the cluster it gets a tag that depends on its content. */
  readonly image: string;
  /** For `docker build` in the project's folder. */
  readonly args: readonly string[];
  /** A Dockerfile that stands in the Compose file. */
  readonly input?: string | undefined;
  /** Secrets of the build. They go through the environment, where other users cannot read them. */
  readonly env: Readonly<Record<string, string>>;
}

/** Undefined: the cells pull the image. */
export function buildOf({ project }: Job, { name, service, spot }: Member): Build | undefined {
  const { build, image: given, pull_policy: policy, platform } = service;
  if (build === undefined) return undefined;
  if (given && policy === 'always')
    return spot.at('build').note('With pull_policy always, Skep pulls the image and builds nothing.');
  const own = `${project.name}-${name}`
    .toLowerCase()
    .replace(/[^a-z\d]+/g, '-')
    .replace(/-$/, '');
  const image = given && splitImage(given).digest === undefined ? given : own;
  const { context, dockerfile = 'Dockerfile', dockerfile_inline: input, platforms = [] } = build;
  if (platforms.length > 1)
    spot.at('build', 'platforms').warn('Skep builds for one platform: the first of this list.');
  const env: Record<string, string> = {};
  const secrets = (build.secrets ?? []).map(({ source, target = source }, at) => {
    const { file, content = '', external } = project.secrets?.[source] ?? {};
    const id = `id=${target.replace(/^\/run\/secrets\//, '')}`;
    if (external)
      spot
        .at('build', 'secrets', at)
        .refuse('The cluster hands out no secret for a build. Take it from a file or a variable.');
    if (file !== undefined) return `${id},src=${file}`;
    env[`SKEP_BUILD_SECRET_${at}`] = content;
    return `${id},env=SKEP_BUILD_SECRET_${at}`;
  });
  // For a name without a value, Docker looks into its environment.
  const buildArgs = Object.entries(build.args ?? {}).map(([key, value]) => {
    if (!holdsPassword(key, value)) return `${key}=${value}`;
    env[key] = value;
    return key;
  });
  const pairs = (map: Readonly<Record<string, string>> = {}) =>
    Object.entries(map).map(([key, value]) => `${key}=${value}`);
  const options = {
    tag: [image, ...(build.tags ?? [])],
    file:
      input !== undefined
        ? '-'
        : isRemote(context) || dockerfile.startsWith('/')
          ? dockerfile
          : `${context}/${dockerfile}`,
    target: build.target,
    platform: platform ?? platforms[0],
    network: build.network,
    'build-arg': buildArgs,
    label: pairs(build.labels),
    'build-context': pairs(build.additional_contexts),
    ssh: pairs(build.ssh).map((pair) => pair.replace(/=$/, '')),
    secret: secrets,
    'cache-from': build.cache_from,
    'cache-to': build.cache_to,
    'add-host': build.extra_hosts?.map((line) => line.replace('=', ':')),
    allow: build.entitlements,
    'shm-size': build.shm_size,
    'no-cache': build.no_cache,
    'no-cache-filter': build.no_cache_filter,
    pull: build.pull,
    ulimit: Object.entries(build.ulimits ?? {}).map(([key, limit]) =>
      typeof limit === 'number' ? `${key}=${limit}` : `${key}=${limit.soft}:${limit.hard}`,
    ),
  };
  const args = Object.entries(options).flatMap(([flag, values]) =>
    [values].flat().flatMap((value) => (value ? `--${flag}=${value}` : [])),
  );
  return { service: name, image, args: [...args, '--', context], input, env };
}
