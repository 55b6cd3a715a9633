/** Configures keepalived and the kernel for this host's assigned addresses, and reports which it holds. */
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { messageOf } from '../../base/core/errors.ts';
import type { Rng } from '../../base/core/rng.ts';
import { readJsonFile } from '../../base/json-file.ts';
import type { Log } from '../../base/log.ts';
import { type Loop, startLoop } from '../../base/loop.ts';
import {
  type AddressDuty,
  type AddressReport,
  addressDutySchema,
  type WantedAddress,
} from '../../model/public-address.ts';
import type { Addresses } from '../addresses.ts';
import {
  addressRules,
  type HostNetwork,
  keepalivedConf,
  type Link,
  type LinkedDuty,
  linkFor,
  type ProxyUse,
  proxyUseSchema,
  restartRules,
} from '../routes/core/public-address.ts';
import { UpdateWatcher } from '../update-watcher.ts';
import { hostNetwork, isUp, neighbourAt, proxyAnswers } from './address-probe.ts';
import { Keepalived, type KeepalivedOptions, keepalivedPid } from './keepalived.ts';
import { runTool } from './program.ts';

export interface AddressKeeperOptions extends KeepalivedOptions {
  /** This host's cluster address. */
  readonly own: string;
  readonly rng: Rng;
  readonly log: Log;
}

const requestSchema = z.object({ duties: z.array(addressDutySchema), proxy: proxyUseSchema });
type AddressRequest = z.infer<typeof requestSchema>;

const pace = { everyMs: 1_000, debounceMs: 0, maxDelayMs: 0 };
/** Refresh interval, in case the rules were flushed or the interfaces changed. */
const renewMs = 30_000;
/** How long open connections stay on this host after a planned move. */
const finishMs = 600_000;

export class AddressKeeper implements Addresses {
  reports: readonly AddressReport[] = [];
  readonly #options: AddressKeeperOptions;
  readonly #keepalived: Keepalived;
  readonly #updates: UpdateWatcher;
  /** Lets a restarted agent resume even if no server responds. */
  readonly #requestFile: string;
  #desired: AddressRequest;
  /** Runs only while there are duties. */
  #loop: Loop | undefined;
  #changed: (() => void) | undefined;
  #renewAt = 0;
  #network: HostNetwork | undefined;
  #rules: string | undefined;
  /** The addresses that keepalived is configured to hold. */
  #offered: readonly LinkedDuty[] = [];
  readonly #finishAt = new Map<string, number>();

  constructor(options: AddressKeeperOptions) {
    this.#options = options;
    this.#keepalived = new Keepalived(options);
    this.#updates = new UpdateWatcher('keepalived', options);
    this.#requestFile = join(options.folder, 'duties.json');
    this.#desired = readRequest(this.#requestFile);
    this.take(this.#desired.duties, undefined);
  }

  take(duties: readonly AddressDuty[], proxy: ProxyUse | undefined): void {
    this.#desired = { duties: [...duties], proxy: proxy ?? this.#desired.proxy };
    if (duties.length > 0) this.#loop ??= this.#startLoop();
    this.#loop?.wake();
  }

  onReports(changed: () => void): void {
    this.#changed = changed;
  }

  async obstacle(
    wanted: WantedAddress,
    { signal }: { readonly signal: AbortSignal },
  ): Promise<string | undefined> {
    const { own, clock } = this.#options;
    const link = linkFor(wanted, await hostNetwork(own, signal));
    if (typeof link === 'string') return link;
    if (isUp(wanted.address)) return 'the address is already assigned to the host';
    const other = link.isNeighbour ? await neighbourAt(wanted.address, clock, signal) : undefined;
    if (other !== undefined) return `the address is in use by the machine with MAC address ${other}`;
    return await failureOf(this.#keepalived.requireInstalled());
  }

  #startLoop(): Loop {
    const end = new AbortController();
    const pass = async (): Promise<void> => {
      const request = this.#desired;
      const isDone = await this.#pass(request);
      if (!isDone || request.duties.length > 0) return;
      await rm(this.#options.folder, { recursive: true, force: true });
      if (request !== this.#desired) return;
      this.#loop = undefined;
      end.abort();
    };
    const signal = AbortSignal.any([this.#options.signal, end.signal]);
    return startLoop({ ...this.#options, ...pace, name: 'addresses', signal, pass });
  }

  /** Returns whether the request was applied to keepalived. */
  async #pass(request: AddressRequest): Promise<boolean> {
    const { duties, proxy } = request;
    const { own, clock, signal } = this.#options;
    const unsaved = await failureOf(this.#save(request));
    if (this.#network === undefined || clock.monotonic() >= this.#renewAt) {
      this.#network = await hostNetwork(own, signal);
      this.#rules = undefined;
      this.#renewAt = clock.monotonic() + renewMs;
    }
    const network = this.#network;
    const placed = duties.map((duty) => ({ duty, link: linkFor(duty, network) }));
    const linked = placed.flatMap(({ duty, link }) => (typeof link === 'string' ? [] : { ...duty, ...link }));
    const noRules = await failureOf(this.#load(addressRules(linked, proxy.ports)));
    const offered = linked.filter(({ priority }) => priority !== undefined);
    const failure = await failureOf(this.#offer(offered, proxy));
    const isSilent = proxy.ports.length > 0 && offered.length > 0 && !(await proxyAnswers(proxy));
    const unable = failure ?? (isSilent ? 'HAProxy is not responding on port 80' : undefined);
    signal.throwIfAborted();
    const flaw =
      unsaved ?? (noRules && `moving the floating IP would drop open connections, because ${noRules}`);
    this.#tell(placed.map(({ duty, link }) => this.#reportOn(duty, link, unable, flaw)));
    if (unable === undefined) await this.#applyUpdates(linked, proxy);
    return failure === undefined;
  }

  async #applyUpdates(linked: readonly LinkedDuty[], proxy: ProxyUse): Promise<void> {
    const restart = async (): Promise<void> => {
      // The next pass restores the normal rules.
      await this.#load(addressRules(linked, proxy.ports) + restartRules);
      await this.#keepalived.restart(this.#offered, proxy);
    };
    await this.#updates.poll(() => keepalivedPid(this.#options.folder, 'main'), restart);
  }

  async #save(request: AddressRequest): Promise<void> {
    if (request.duties.length === 0) return;
    await mkdir(this.#options.folder, { recursive: true });
    await this.#options.putText(this.#requestFile, JSON.stringify(request));
  }

  async #load(rules: string): Promise<void> {
    if (rules === this.#rules) return;
    const { signal } = this.#options;
    await runTool('nft', ['-f', '-'], { input: rules, signal });
    this.#rules = rules;
  }

  async #offer(duties: readonly LinkedDuty[], proxy: ProxyUse): Promise<void> {
    if (duties.length === 0) await this.#keepalived.stop();
    else await this.#keepalived.run(keepalivedConf(duties, proxy));
    // A keepalived that was killed leaves its addresses behind.
    for (const { address, interface: name } of this.#offered) {
      if (duties.some((duty) => duty.address === address)) continue;
      await failureOf(runTool('ip', ['address', 'del', `${address}/32`, 'dev', name], this.#options));
    }
    this.#offered = duties;
  }

  /**
   * @param unable why this host cannot hold any address
   * @param flaw a problem that does not prevent holding one
   */
  #reportOn(duty: AddressDuty, link: Link | string, unable?: string, flaw?: string): AddressReport {
    const { address, priority, relayTo } = duty;
    const { clock, log } = this.#options;
    const before = this.reports.find((report) => report.address === address);
    const holds = isUp(address);
    if (holds !== (before?.holds ?? false)) log.info(holds ? 'address.taken' : 'address.left', { address });
    if (holds || before === undefined) this.#finishAt.delete(address);
    else if (before.holds && priority === undefined)
      this.#finishAt.set(address, clock.monotonic() + finishMs);
    const known = { address, holds, isFinishing: clock.monotonic() < (this.#finishAt.get(address) ?? 0) };
    if (typeof link === 'string') return { ...known, isReady: false, problem: link };
    const obstacle = isUp(link.via) ? unable : `${link.interface} has no link`;
    const isReady = priority !== undefined && obstacle === undefined;
    const problem = (obstacle ?? flaw)?.slice(0, 256);
    return { ...known, isReady, problem, interface: link.interface, via: link.via, relayTo };
  }

  #tell(reports: readonly AddressReport[]): void {
    if (JSON.stringify(reports) === JSON.stringify(this.reports)) return;
    this.reports = reports;
    this.#changed?.();
  }
}

const failureOf = (work: Promise<unknown>): Promise<string | undefined> =>
  work.then(() => undefined, messageOf);

function readRequest(path: string): AddressRequest {
  return readJsonFile(requestSchema, path) ?? { duties: [], proxy: { ports: [], speaksHttp: true } };
}
