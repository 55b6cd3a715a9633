/** Detects service names that are invalid in DNS or that clash between applications. */
import { applicationZone, fullName, isHostName, type Named, serviceNames } from '../../model/service.ts';

type InApplication = Named & { readonly domain: string };

export const dnsLimits = 'DNS allows 1 to 63 characters per label, and 253 in total';

export const isInDns = (name: string, { domain }: InApplication): boolean =>
  isHostName(fullName(name, applicationZone(domain)));

/** Only nested applications can clash: `api` in `eu.shop` is the same name as `api.eu` in `shop`. */
export function areNested(first: string, other: string): boolean {
  const [a, b] = [applicationZone(first), applicationZone(other)];
  return a.endsWith(`.${b}`) || b.endsWith(`.${a}`);
}

const fullNames = (lrp: InApplication): string[] =>
  serviceNames(lrp).map((name) => fullName(name, applicationZone(lrp.domain)));

/** Whether this name resolves to the service or its instances. */
function answersTo(lrp: InApplication, name: string): boolean {
  const ofInstances = lrp.service?.nameInstances === true ? name.replace(/^(\d+|tasks)\./, '') : name;
  return fullNames(lrp).some((own) => own === name || own === ofInstances);
}

/** A full name that these services of different applications would both have. */
export function sharedName(first: InApplication, other: InApplication): string | undefined {
  if (!areNested(first.domain, other.domain)) return undefined;
  return (
    fullNames(first).find((name) => answersTo(other, name)) ??
    fullNames(other).find((name) => answersTo(first, name))
  );
}
