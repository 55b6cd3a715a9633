/** Fetches the listed certificates and stores them on this host. */
import type { EdgeList } from '../../../api/routes/edge-shapes.ts';
import { messageOf } from '../../../base/core/errors.ts';
import type { Fetched, ProxyDirectory } from './proxy-directory.ts';

/** Certificates per batch. Each batch is validated by one HAProxy check and activated together. */
const togetherMax = 100;
/** Maximum concurrent requests to the servers. */
const questionsMax = 10;

interface Fetching {
  readonly folder: Pick<ProxyDirectory, 'has' | 'putCertificates'>;
  /** Returns chain and key as PEM. */
  readonly fetch: (name: string) => Promise<string>;
  /** Called when new certificates have been written. */
  readonly onNew: () => void;
}

/** Returns the error for each certificate that could not be installed, by name. */
export async function fetchCertificates(
  listed: EdgeList['certificates'],
  { folder, fetch, onNew }: Fetching,
): Promise<Map<string, string>> {
  const failures = new Map<string, string>();
  const fail = (name: string, why: string) => failures.set(name, `certificate ${name} is not in use: ${why}`);
  const missing: EdgeList['certificates'] = [];
  for (const one of listed) if (!(await folder.has(one).catch(() => false))) missing.push(one);
  while (missing.length > 0) {
    const [waiting, fetched] = [missing.splice(0, togetherMax), [] as Fetched[]];
    const fetchOne = (one: Omit<Fetched, 'pem'>) =>
      fetch(one.name).then(
        (pem) => fetched.push({ ...one, pem }),
        (error: unknown) => fail(one.name, messageOf(error)),
      );
    while (waiting.length > 0) await Promise.all(waiting.splice(0, questionsMax).map(fetchOne));
    if (fetched.length === 0) continue;
    const refused = await folder
      .putCertificates(fetched)
      .catch((error: unknown) => new Map(fetched.map(({ name }) => [name, messageOf(error)])));
    for (const [name, why] of refused) fail(name, why);
    if (refused.size < fetched.length) onNew();
  }
  return failures;
}
