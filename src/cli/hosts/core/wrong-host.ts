/** Decides whether a login has reached the host that `skep host rm` should remove. */

export interface ExpectedHost {
  readonly clusterId: string;
  /** Of the cluster's hosts. */
  readonly names: readonly string[];
  /** The certificates of hosts that are not revoked. */
  readonly trusted: readonly { readonly name: string; readonly serial: string }[];
}

/** What a host says about itself. '': it has none. */
interface Found {
  readonly name: string;
  readonly cluster: string;
  /** Of its certificate. */
  readonly serial: string | undefined;
}

/** What the login has reached instead. Undefined: it is the right host. */
export function wrongHost(
  { name, cluster, serial }: Found,
  given: string,
  known: ExpectedHost,
): string | undefined {
  if (name === '' || cluster === '') return 'a host that is not in any cluster';
  if (cluster !== known.clusterId) return `${name} in another cluster`;
  if (known.names.includes(given) && name !== given) return `${name} instead of ${given}`;
  // A host that has left keeps its settings, and another one may have its name by now.
  const current = known.trusted.filter((one) => one.name === name);
  const isEarlier = current.length > 0 && !current.some((one) => one.serial === serial);
  return isEarlier ? `a former host named ${name}, not the current one` : undefined;
}
