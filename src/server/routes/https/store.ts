/** Stores the keeper's certificate changes. They are batched, because each write sends a new list to the edge hosts. */

import { SkepError } from '../../../base/core/errors.ts';
import type { EventType } from '../../../model/event.ts';
import type { RouteCertificate } from '../../../model/route-certificate.ts';
import type { Put } from '../../../store/bbs.ts';
import { routeCertificateKey, sealedKey } from '../../../store/core/keys.ts';
import type { ApiContext, Call } from '../../context.ts';
import { sealedPut } from '../../records/sealed.ts';
import { decodeRecord, put, putEvent, write } from '../../write.ts';

const storeTries = 30;

export interface CertificateChange {
  readonly name: string;
  /** The revision of the record that the change is based on. */
  readonly revision: number | undefined;
  /** Undefined deletes the record and its key. */
  readonly next: RouteCertificate | undefined;
  readonly line?: readonly [EventType, string] | undefined;
  readonly pem?: string | undefined;
}

async function putsOf(context: ApiContext, call: Call, { name, next, line, pem }: CertificateChange) {
  if (next === undefined) return [];
  const puts: Put[] = [put(routeCertificateKey(name), next)];
  if (pem !== undefined)
    puts.push(await sealedPut(context, sealedKey('certificate', name), pem, call.signal));
  if (line !== undefined)
    puts.push(putEvent(context, call, { type: line[0], subject: name, message: line[1] }));
  return puts;
}

/** Returns the revision. Throws `ResourceConflict` if a record changed concurrently, but still stores the others. */
export async function storeChanges(
  context: ApiContext,
  call: Call,
  changes: readonly CertificateChange[],
): Promise<number> {
  const all = await Promise.all(
    changes.map(async (one) => ({ ...one, puts: await putsOf(context, call, one) })),
  );
  const keys = all.map(({ name }) => routeCertificateKey(name));
  const { revision, result: late } = await write(context, call, keys, (records) => {
    const { good = [], stale = [] } = Object.groupBy(all, ({ revision: known, next, pem }, at) => {
      // A newly issued certificate is too costly to discard just because an operator requested a renewal in the
      // meantime.
      const isNew = pem !== undefined && next?.held?.source !== 'imported';
      const isWelcome = isNew && decodeRecord('routeCertificate', records[at])?.held?.source !== 'own';
      return records[at]?.revision === known || isWelcome ? 'good' : 'stale';
    });
    const deletes = good.flatMap(({ name, next }) =>
      next ? [] : [routeCertificateKey(name), sealedKey('certificate', name)],
    );
    return { puts: good.flatMap(({ puts }) => puts), deletes, result: stale[0] };
  });
  if (late === undefined) return revision;
  throw new SkepError('ResourceConflict', `the certificate for ${late.name} was modified concurrently`);
}

/** Retries while the store is unavailable, because CAs issue only a few certificates per name each week. */
export async function storeIssued(
  context: ApiContext,
  call: Call,
  changes: readonly CertificateChange[],
): Promise<void> {
  for (let tries = 1; changes.length > 0; tries++) {
    try {
      await storeChanges(context, call, changes);
      return;
    } catch (error) {
      if (tries === storeTries || !(error instanceof SkepError && error.code === 'Unavailable')) throw error;
      await context.clock.sleep(2_000, call.signal);
    }
  }
}
