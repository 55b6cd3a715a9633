/** Relates restore points to revisions: the configuration that wrote a point, and the setting that controls them. */

import type { Difference } from '../../api/status/plan-shapes.ts';
import type { AppPoint } from '../../api/volumes/point-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Application, Revision } from '../../model/application-record.ts';
import { usesOfOne } from '../../model/secret-use.ts';
import { lrpAt } from '../../store/core/definitions.ts';
import type { ApiContext } from '../context.ts';
import { ownLrp, readRevision } from '../records/applications.ts';
import { askedFor } from './kept.ts';

/** The point's revision with the changes that make no revision, such as automatic image updates and new secrets. */
export async function revisionAtPoint(
  context: ApiContext,
  application: Application,
  point: Pick<AppPoint, 'id' | 'at' | 'revision' | 'services'>,
  signal: AbortSignal,
): Promise<Revision> {
  const { state } = context.replica;
  // Numbers restart when an application is deleted and deployed again.
  const facts = application.history.find(({ number, at }) => number === point.revision && at <= point.at);
  if (facts === undefined)
    throw new SkepError(
      'ResourceNotFound',
      `the revision of ${application.name} that wrote restore point ${point.id} has been deleted`,
      { hint: `to restore only a volume's data: skep volume restore ${application.name}/VOLUME ${point.id}` },
    );

  const revision = await readRevision(context, application, facts.number, signal);
  const ran = point.services.flatMap(({ guid, epoch, definition }) => {
    const desired = ownLrp(state, application.name, guid);
    return (desired?.epoch === epoch && lrpAt(state, desired, definition)) || [];
  });

  const services = revision.services.map((service) => {
    const lrp = ran.find(({ guid }) => guid === service.lrp.guid);
    // Scaling is not part of a definition, so the live count may be a later one, or 0 during a restore.
    return lrp
      ? { ...service, lrp: { ...askedFor(lrp, service.lrp), instances: service.lrp.instances } }
      : service;
  });
  const digests = Object.fromEntries(
    revision.services.flatMap(({ lrp: { guid } }) => {
      const lrp = ran.find((one) => one.guid === guid);
      const digest = lrp ? lrp.imageDigest : revision.digests[guid];
      return digest === undefined ? [] : [[guid, digest]];
    }),
  );
  const secrets = revision.secrets.map((secret) => {
    const versions = ran.flatMap((lrp) => usesOfOne(lrp, secret).flatMap(({ version }) => version ?? []));
    return versions.length === 0 ? secret : { ...secret, version: Math.max(...versions) };
  });
  return { ...revision, services, digests, secrets };
}

export function restorePointDifferences(current: Revision, target: Revision): Difference[] {
  const [before, after] = [current, target].map(({ restorePoints }) => `${restorePoints ?? 'default'}`);
  return before === after ? [] : [{ field: 'restorePoints', before, after }];
}
