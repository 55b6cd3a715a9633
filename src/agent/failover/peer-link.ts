/** Signed datagrams between the two hosts of a pair. They need no server, so they work without quorum. */
import { z } from 'zod';
import type { FailoverPair } from '../../model/volume-failover.ts';
import type { FailoverPorts } from './ports.ts';

/** `run` identifies the agent process whose monotonic clock `sentAt` was read from. */
const stamp = { run: z.string(), sentAt: z.number() };

const messageSchema = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('request'), ...stamp, isArmed: z.boolean(), isRebooting: z.boolean() }),
  z.object({ kind: z.literal('grant'), ...stamp }),
  /** Makes the standby host's stateful firewall accept the home's requests. */
  z.object({ kind: z.literal('hello') }),
]);
export type PeerMessage = z.infer<typeof messageSchema>;

export class PeerLink {
  readonly #ports: FailoverPorts;
  readonly #cellId: string;
  readonly #privateKey: string;

  constructor(ports: FailoverPorts, cellId: string, privateKey: string) {
    this.#ports = ports;
    this.#cellId = cellId;
    this.#privateKey = privateKey;
  }

  send(pair: FailoverPair, message: PeerMessage): void {
    const json = JSON.stringify(message);
    this.#ports.send(this.#peerOf(pair).address, `${pair.id} ${this.#sign(pair, json)} ${json}`);
  }

  /** Returns undefined unless the datagram comes from the other host of a known pair. */
  read(datagram: string, pairOf: (id: string) => FailoverPair | undefined) {
    const [id = '', signature = '', json = ''] = datagram.split(' ', 3);
    const pair = pairOf(id);
    // Signing both sides again keeps the comparison's timing from revealing the signature.
    if (pair === undefined || this.#sign(pair, signature) !== this.#sign(pair, this.#sign(pair, json)))
      return undefined;

    const message = messageSchema.safeParse(JSON.parse(json)).data;
    return message && { pair, message };
  }

  #peerOf({ home, standby }: FailoverPair) {
    return home.cellId === this.#cellId ? standby : home;
  }

  #sign(pair: FailoverPair, text: string): string {
    return this.#ports.sign(`${pair.id} ${text}`, this.#privateKey, this.#peerOf(pair).publicKey);
  }
}
