/** `skep update NAME:SIDECAR`: applies container options to a sidecar. */

import { validate } from '../../api/validation.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { DesiredLrp, UpdatedFields } from '../../model/desired-lrp.ts';
import { type Sidecar, sidecarShape, sidecarsSchema } from '../../model/sidecar.ts';
import { requireSidecar } from '../../wording/workloads/sidecar-text.ts';

/** Returns the named sidecar. If it does not exist and an image is given, returns a new one. */
export function sidecarNamed(desired: DesiredLrp, name: string, image: string | undefined): Sidecar {
  const known = desired.sidecars?.find((one) => one.name === name);
  if (image === undefined) requireSidecar(desired.guid, desired, name);
  return known ?? (validate(sidecarsSchema, [{ name, image }], 'sidecar')[0] as Sidecar);
}

/** Converts a change to a sidecar into a change to its LRP. */
export function sidecarChange(desired: DesiredLrp, sidecar: Sidecar, change: UpdatedFields): UpdatedFields {
  const fields = Object.keys(change);
  if (fields.length === 0) return {};
  const shared = fields.find((field) => !Object.hasOwn(sidecarShape, field));
  if (shared !== undefined)
    throw new SkepError('InvalidRequest', `"${shared}" cannot be set on a sidecar`, {
      hint: `set this option on the main service instead: skep update ${desired.guid}`,
    });
  // Null removes a field. Without its digest, the server pins the image again.
  const unpinned = (change.image ?? change.pull) !== undefined && { imageDigest: null };
  const entries = Object.entries({ ...sidecar, ...change, ...unpinned }).filter(
    ([, value]) => value !== null,
  );
  const next = Object.fromEntries(entries) as Sidecar;
  const { sidecars = [] } = desired;
  return {
    sidecars: sidecars.includes(sidecar)
      ? sidecars.map((one) => (one === sidecar ? next : one))
      : [...sidecars, next],
  };
}

/** A change must contain all sidecars in full, but viewers receive them with values redacted. */
export function refuseHidden(guid: string, { sidecars }: UpdatedFields): void {
  if (sidecars?.some((one) => 'envHidden' in one) !== true) return;
  throw new SkepError(
    'Unauthorized',
    `users with the viewer role cannot make or preview changes to the sidecars of ${guid}`,
    {
      hint: 'ask an operator',
    },
  );
}

export const beforeOfSidecar = (guid: string, name: string): SkepError =>
  new SkepError(
    'InvalidRequest',
    `--before uses the main image of ${guid}, not the image of sidecar ${name}`,
    {
      hint: `remove --before, and run the command afterwards: skep exec ${guid}:${name} -- COMMAND`,
    },
  );
