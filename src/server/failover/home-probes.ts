/** Probes a volume's home from other hosts, and checks that the responses really come from the home. */
import { neighboursOf } from '../../api/networking/neighbours.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import { alivePort } from '../../model/reserved-ports.ts';
import type { FailoverObstacle, FailoverPair } from '../../model/volume-failover.ts';
import { askCell, askCells, toEach } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';
import { tickMs } from '../ports/try-ports.ts';

export const askTimeoutMs = 8_000;
/** Volumes on the same two hosts share one check for this long. */
const reuseMs = 9_000;

type Finding = Promise<FailoverObstacle | undefined>;

export class HomeProbes {
  readonly #context: ApiContext;
  readonly #signal: AbortSignal;
  readonly #checks = new Map<string, { readonly at: number; readonly finding: Finding }>();

  constructor(context: ApiContext, signal: AbortSignal) {
    this.#context = context;
    this.#signal = signal;
  }

  /**
   * The hosts that got a response. Throws unless the standby host took part, since only its probes are known to reach a
   * healthy home.
   */
  async probe(pair: FailoverPair): Promise<CellId[]> {
    const { cellId } = pair.standby;
    const [hasResponse, neighbours] = await Promise.all([
      askCell(this.#context, cellId, 'probeHost', { address: pair.home.address }, this.#signal, askTimeoutMs),
      this.probeFromNeighbours(pair),
    ]);
    return hasResponse ? [cellId, ...neighbours] : neighbours;
  }

  async probeFromNeighbours({ home, standby }: FailoverPair): Promise<CellId[]> {
    const neighbours = neighboursOf(home.cellId, this.#context.replica.state.cells.keys());
    const questions = toEach(
      neighbours.filter((host) => host !== standby.cellId),
      { address: home.address },
    );

    const { answers } = await askCells(this.#context, 'probeHost', questions, this.#signal, askTimeoutMs / 2);
    return answers.flatMap(({ cellId, answer }) => (answer ? cellId : []));
  }

  /** A firewall that rejects a probe looks just like a running host, and would prevent every failover. */
  verify(pair: FailoverPair): Finding {
    const now = this.#context.clock.monotonic();
    for (const [key, { at }] of this.#checks) if (now - at >= reuseMs) this.#checks.delete(key);

    const key = `${pair.home.address} ${pair.standby.address}`;
    const check = this.#checks.get(key) ?? { at: now, finding: this.#findObstacle(pair) };
    this.#checks.set(key, check);
    return check.finding;
  }

  async #findObstacle(pair: FailoverPair): Finding {
    const home = pair.home.cellId;
    try {
      // A host forgets which probes arrived when it reloads its rules, so a failure must happen twice.
      const host = (await this.#findBlockedHost(pair)) && (await this.#findBlockedHost(pair));
      return (
        host && {
          text: `probes from ${host} do not reach ${home}, so Skep cannot tell when ${home} is down`,
          hint: `allow TCP port ${alivePort} between the two hosts, and check it with: skep doctor`,
        }
      );
    } catch (error) {
      return {
        text: `could not confirm that probes reach ${home}: ${messageOf(error)}`,
        hint: 'to check the connections between hosts: skep doctor',
      };
    }
  }

  /** A neighbour whose probes are silently dropped does no harm. */
  async #findBlockedHost(pair: FailoverPair): Promise<CellId | undefined> {
    const { clock, replica } = this.#context;
    const startedAt = clock.monotonic();
    const hosts = [pair.standby.cellId, ...(await this.probe(pair))];
    const arrived = await askCell(
      this.#context,
      pair.home.cellId,
      'arrivedTries',
      {},
      this.#signal,
      askTimeoutMs,
    );

    const ageMaxMs = clock.monotonic() - startedAt + tickMs;
    const probes = arrived.filter(({ port, ageMs }) => port === alivePort && ageMs <= ageMaxMs);
    return hosts.find((host) =>
      probes.every(({ address }) => address !== replica.state.cells.get(host)?.value.address),
    );
  }
}
