/** Translates a service's replicas, placement, start order and update policy. */
import type { ApplicationService, ApplicationSpec } from '../../model/application.ts';
import { mayBeWorker } from '../../model/compose-service.ts';
import { constraintRule, parseConstraint } from '../../model/constraint.ts';
import { restartLimits } from '../../model/definition.ts';
import { rolloutAtOnceMax } from '../../model/rollout.ts';
import type { Service, UpdateConfig } from '../read/project.ts';
import { type Fields, isGlobal, type Job, type Member, replicasOf } from './job.ts';
import { some } from './location.ts';

const modes = ['replicated', 'global', 'replicated-job', 'global-job'];

export function deployFields(job: Job, member: Member, isSticky: boolean): Fields {
  const { service, location, extension } = member;
  if (!modes.includes(service.deploy?.mode ?? 'replicated'))
    location.at('deploy', 'mode').refuse(`The mode must be one of ${modes.join(', ')}.`);
  if (isGlobal(service) && replicasOf(service) !== 1)
    location
      .at('deploy', 'replicas')
      .warn(
        'A global service runs one instance on every host, so the replica count is ignored. Remove it, or change the mode.',
      );
  return {
    instances: isGlobal(service) ? 1 : replicasOf(service),
    everyCell: isGlobal(service) || undefined,
    autoscale: extension.autoscale,
    watchImage: extension.watchImage,
    priority: extension.priority,
    logLinesPerSecond: extension.logLinesPerSecond,
    logBytesPerSecond: extension.logBytesPerSecond,
    ...endOf(job, member),
    placement: { ...platformOf(member), ...placementOf(member), sticky: isSticky },
  };
}

/** Determines what happens when an instance exits. */
function endOf({ members }: Job, member: Member): Pick<Fields, 'completes' | 'restart' | 'noRestart'> {
  const { name, service, location } = member;
  const { restart, deploy: { mode = '', restart_policy: policy = {} } = {} } = service;
  const condition = policy.condition ?? restart ?? '';
  const place =
    policy.condition === undefined
      ? location.at('restart')
      : location.at('deploy', 'restart_policy', 'condition');
  if (!/^(|no|none|always|any|unless-stopped|on-failure(:\d+)?)$/.test(condition))
    place.refuse(
      '"restart" must be no, always, unless-stopped or on-failure. "deploy.restart_policy.condition" must be none, any or on-failure.',
    );
  const isAwaited = members.some(
    (other) => other.service.depends_on?.[name]?.condition === 'service_completed_successfully',
  );
  const own = restartOf(member, Number(condition.split(':')[1] ?? 0));
  if (isAwaited || mode.endsWith('-job')) {
    if (!mode.endsWith('-job') && /^(always|any|unless-stopped)$/.test(condition))
      place.warn(
        'This service is not restarted when it exits with status 0, because another service waits for it to complete. Set the restart policy to on-failure.',
      );
    const isRepeated = condition === '' ? own !== undefined : !/^(no|none)$/.test(condition);
    return { completes: 'must', restart: isRepeated ? (own ?? {}) : undefined };
  }
  if (condition === 'no' || condition === 'none') return { completes: 'may', noRestart: true };
  const isAlways =
    /^(always|any|unless-stopped)$/.test(condition) || (condition === '' && isOfSwarm(service));
  return { completes: isAlways ? undefined : 'may', restart: own };
}

/** Compose ignores these keys, so a service that has one expects Swarm's restarts. */
const swarmKeys = ['mode', 'update_config', 'rollback_config', 'endpoint_mode', 'labels'];

/** Lists the possible workers that set no restart policy. Only the server knows their images and history. */
export function withoutRestartPolicy({ members }: Job, { services }: ApplicationSpec): string[] {
  const names = members
    .filter(({ service: { restart, deploy = {} }, extension }) => {
      const keys = [...Object.keys(deploy), ...Object.keys(extension.lrp)];
      const isChosen = ['restart_policy', 'completes', 'restart', 'noRestart'].some((key) =>
        keys.includes(key),
      );
      return !restart && !isChosen && !swarmKeys.some((key) => key in deploy);
    })
    .map(({ name }) => name);
  return services
    .filter(({ name, lrp }) => names.includes(name) && lrp.completes !== 'must' && mayBeWorker(lrp))
    .map(({ name }) => name);
}

/**
 * Detects Swarm services, which restart after any exit. Compose files also use `deploy`, but mostly just for
 * `resources`.
 */
export const isOfSwarm = ({ deploy = {} }: Service): boolean =>
  Object.keys(deploy).some((key) => key !== 'resources' && !key.startsWith('x-'));

/**
 * 0 means the same as no value, as in Docker.
 * @param retries the number after `on-failure:`
 */
function restartOf({ service, location }: Member, retries: number): Fields['restart'] {
  const { delay = 0, max_attempts: attempts = retries, window = 0 } = service.deploy?.restart_policy ?? {};
  const { delayMinMs, days, attempts: most } = restartLimits;
  const place = location.at('deploy', 'restart_policy');
  if (delay > 0 && delay < delayMinMs)
    place.at('delay').warn('This delay is below the minimum, so 1s is used instead. Specify 1s or more.');
  for (const [key, ms] of Object.entries({ delay, window }))
    if (ms > days * 86_400_000) return place.at(key).refuse(`The duration must be at most ${days} days.`);
  if (attempts > most)
    return (attempts === retries ? location.at('restart') : place.at('max_attempts')).refuse(
      `The number must be at most ${most}.`,
    );
  if (delay + attempts + window === 0) return undefined;
  return {
    ...(delay > 0 && { delayMs: Math.ceil(Math.max(delay, delayMinMs)) }),
    ...(attempts > 0 && { maxAttempts: attempts }),
    ...(window > 0 && { windowMs: Math.ceil(window) }),
  };
}

const architectures = new Map([
  ['amd64', 'x64'],
  ['x86_64', 'x64'],
  ['aarch64', 'arm64'],
]);

function platformOf({ service: { platform, runtime } }: Member) {
  const [os, arch] = platform?.split('/') ?? [];
  // WebAssembly runs on any CPU, so `wasi` needs no platform constraint.
  const where = os === 'wasi' ? {} : { os: os || undefined, arch: arch && (architectures.get(arch) ?? arch) };
  return { ...where, runtime: runtime || undefined };
}

function placementOf({ service, location }: Member) {
  const { constraints = [], preferences = [], max_replicas_per_node: most } = service.deploy?.placement ?? {};
  const place = location.at('deploy', 'placement');
  const understood = constraints.filter(
    (text, at) =>
      parseConstraint(text) ?? place.at('constraints', at).refuse(`A constraint must be ${constraintRule}.`),
  );
  let spreadBy: string | undefined;
  for (const [at, { spread = '' }] of preferences.entries()) {
    const label = /^(?:node|engine)\.labels\.(.+)$/.exec(spread)?.[1];
    if (label !== undefined && spreadBy === undefined) spreadBy = label;
    // Skep always spreads over cells.
    else if (!/^node\.(id|hostname)$/.test(spread))
      place
        .at('preferences', at)
        .warn(
          'This preference is ignored. Skep spreads instances by one label, then by zone and host. To spread by a second attribute, set cell.zone on the hosts.',
        );
  }
  return { constraints: some(understood), spreadBy, maxPerCell: most || undefined };
}

const paceOf = ({ parallelism, delay, monitor }: UpdateConfig) => ({
  atOnce: parallelism === undefined ? undefined : Math.min(parallelism || rolloutAtOnceMax, rolloutAtOnceMax),
  steadyMs: delay === undefined ? undefined : Math.ceil(delay),
  watchMs: monitor === undefined ? undefined : Math.ceil(monitor),
});

export function updateOf({ service, location, extension }: Member): ApplicationService['update'] {
  const { update_config: update = {}, rollback_config: back = {} } = service.deploy ?? {};
  const { order, failure_action: action } = update;
  const onFailure = action === 'rollback' || action === 'pause' ? action : undefined;
  if (action !== onFailure)
    location
      .at('deploy', 'update_config', 'failure_action')
      .warn('An update never continues after a failure, so this is ignored. Use rollback or pause.');
  for (const [key, { parallelism = 1 }] of Object.entries({ update_config: update, rollback_config: back }))
    if (Math.min(parallelism || Infinity, replicasOf(service)) > rolloutAtOnceMax)
      location
        .at('deploy', key, 'parallelism')
        .warn(`Skep replaces at most ${rolloutAtOnceMax} instances at once. Lower this value.`);
  const backPace = {
    ...paceOf(back),
    noOverlap: back.order === undefined ? undefined : back.order === 'stop-first',
  };
  return {
    ...paceOf(update),
    backPace: Object.values(backPace).some((value) => value !== undefined) ? backPace : undefined,
    stopFirst: order !== 'start-first',
    noOverlap: order === 'stop-first' || undefined,
    onFailure,
    canary: extension.canary,
    ...extension.update,
  };
}

const conditions = {
  service_started: 'started',
  service_healthy: 'healthy',
  service_completed_successfully: 'completed',
} as const;

/** Excludes dependencies on containers in the same instance. */
export function dependenciesOf({ project, members }: Job, member: Member): ApplicationService['dependsOn'] {
  const { service, location, guid } = member;
  return Object.entries(service.depends_on ?? {}).flatMap(([name, { condition, required, restart }]) => {
    const place = location.at('depends_on', name);
    if (project.services[name] === undefined)
      return place.note(`${name} is not deployed, so this dependency is ignored.`) ?? [];
    if (members.some((other) => other.name === name && other.guid === guid && (member.main ?? other.main)))
      return [];
    const isImplied = service.links?.some((link) => link.split(':')[0] === name);
    return {
      service: name,
      condition: conditions[condition],
      optional: !required || undefined,
      restart: (restart && !isImplied) || undefined,
    };
  });
}
