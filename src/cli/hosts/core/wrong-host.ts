/** Decides whether a login has reached the host that `skep host rm` should remove. */

export interface ExpectedHost {
  readonly clusterId: string;
  /** The names of the cluster's hosts. */
  readonly names: readonly string[];
  /** Host certificates that have not been revoked. */
  readonly trusted: readonly { readonly name: string; readonly serial: string }[];
}

/** The identity a host reports. Missing values are ''. */
interface Found {
  readonly name: string;
  readonly cluster: string;
  /** The serial number of the host's certificate. */
  readonly serial: string | undefined;
}

/** Describes the host that the login reached instead, or returns undefined if it is the right one. */
export function wrongHost(
  { name, cluster, serial }: Found,
  given: string,
  known: ExpectedHost,
): string | undefined {
  if (name === '' || cluster === '') return 'a host that is not in any cluster';
  if (cluster !== known.clusterId) return `${name} in another cluster`;
  if (known.names.includes(given) && name !== given) return `${name} instead of ${given}`;
  // A removed host keeps its settings, and its name may have been reused.
  const current = known.trusted.filter((one) => one.name === name);
  const isEarlier = current.length > 0 && !current.some((one) => one.serial === serial);
  return isEarlier ? `a former host named ${name}, not the current one` : undefined;
}
