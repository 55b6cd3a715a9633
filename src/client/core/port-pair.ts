/** The ports of a forward, as kubectl writes them. */

export interface PortPair {
  /** 0: any free port. */
  readonly local: number;
  readonly remote: number;
}

export const portPairForms = 'PORT, LOCAL:PORT or :PORT, such as 5432 or 15432:5432';

/** Undefined when the text has none of `portPairForms`. */
export function parsePortPair(text: string): PortPair | undefined {
  const match = /^(?:(\d{0,5}):)?(\d{1,5})$/.exec(text);
  const remote = Number(match?.[2]);
  const local = Number(match?.[1] ?? remote);
  return remote >= 1 && remote <= 65_535 && local <= 65_535 ? { local, remote } : undefined;
}
