/** The API view of a secret or file: its versions and each consumer's update status. */

import type { SecretUserView, SecretView } from '../../api/secrets/secret-routes.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { Secret } from '../../model/secret.ts';
import { usesOfOne } from '../../model/secret-use.ts';
import { historyOf } from '../../store/core/definitions.ts';
import { activeRollout } from '../../store/core/rollouts.ts';
import { dueSecrets, type Need, whySkipped } from '../../store/core/secrets.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { isApplying } from '../records/applications.ts';
import { passwordWarning } from './database-password.ts';
import { wayToNewVersion } from './one-shot.ts';

export function secretView(state: ClusterState, secret: Secret, needs: readonly Need[] = []): SecretView {
  return {
    kind: secret.kind,
    name: secret.name,
    versions: secret.versions.map(
      ({ skips: _skips, origin: _origin, ...facts }) => facts,
    ) as SecretView['versions'],
    users: needs.map(({ guid, lrp, versions, isSchedule }) => ({
      guid,
      ...(isSchedule && { isSchedule }),
      versions: [...versions],
      ...(lrp === undefined ? { state: 'task' } : progressOf(state, secret, lrp, versions)),
      warning: lrp && passwordWarning(state, lrp, secret),
    })),
  };
}

function progressOf(
  state: ClusterState,
  secret: Secret,
  lrp: DesiredLrp,
  versions: readonly number[],
): Omit<SecretUserView, 'guid' | 'versions'> {
  const [newest] = secret.versions;
  if (versions.length === 0) return { state: 'signal', why: whySkipped(newest, lrp.guid) };
  if (versions.every((number) => number === newest.number)) return { state: 'current' };
  const rollout = activeRollout(state, lrp.guid);
  if (dueSecrets(state, lrp).includes(secret)) {
    if (rollout !== undefined) return { state: 'queued' };
    const isLater = wayToNewVersion(state, lrp) === 'later';
    return isLater
      ? { state: 'queued', why: 'one-shot services are not rerun when a secret or file changes' }
      : { state: 'due' };
  }
  if (rollout !== undefined && versions.includes(newest.number))
    return { state: 'updating', update: rollout.id };
  const tried = historyOf(state, lrp).find((one) =>
    usesOfOne(one, secret).some(({ version }) => version === newest.number),
  );
  if (tried?.failed !== undefined) return { state: 'behind', why: `its update failed: ${tried.failed.text}` };
  if (tried === undefined && awaitsApply(state, secret, lrp)) return { state: 'queued' };
  const skipped = tried === undefined ? whySkipped(newest, lrp.guid) : undefined;
  return { state: 'behind', why: skipped ?? 'it is running an earlier service configuration' };
}

/** Whether a running `skep up` stored the secret but has not updated this LRP yet. */
function awaitsApply(state: ClusterState, { kind, name }: Secret, { domain, guid }: DesiredLrp): boolean {
  const application = state.applications.get(domain)?.value;
  if (application === undefined || !isApplying(application)) return false;
  const service = application.services.find((one) => one.guid === guid)?.name;
  const step = application.apply.steps.find((one) => one.kind === 'service' && one.name === service);
  const isDue = step?.action === 'update' && (step.state === 'waiting' || step.state === 'going');
  return isDue && application.secrets.some((own) => own.kind === kind && own.name === name);
}
