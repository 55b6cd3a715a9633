/** Port forwarding pairs, in kubectl syntax. */
import type { ActualLrp } from '../../model/actual-lrp.ts';

export interface PortPair {
  /** The local port, or 0 for any free port. */
  readonly local: number;
  readonly remote: number;
}

export const portPairForms = 'PORT, LOCAL:PORT or :PORT, such as 5432 or 15432:5432';

/** Parses a port pair. Returns undefined unless the text matches one of `portPairForms`. */
export function parsePortPair(text: string): PortPair | undefined {
  const match = /^(?:(\d{0,5}):)?(\d{1,5})$/.exec(text);
  const remote = Number(match?.[2]);
  const local = Number(match?.[1] ?? remote);
  return remote >= 1 && remote <= 65_535 && local <= 65_535 ? { local, remote } : undefined;
}

/** The instances' TCP ports, including those that only their image exposes. */
export function knownPorts(instances: readonly Pick<ActualLrp, 'netInfo'>[]): number[] {
  const all = instances.flatMap(({ netInfo }) => [
    ...(netInfo?.ports ?? []),
    ...(netInfo?.exposed ?? []).filter(({ protocol }) => protocol === 'tcp'),
  ]);
  return [...new Set(all.map(({ containerPort }) => containerPort))];
}

/** The default port pair. Ports below 1024 get a higher local port, because only root can bind them. */
export const offeredPair = (port: number): string => (port < 1_024 ? `${port + 8_000}:${port}` : `${port}`);
