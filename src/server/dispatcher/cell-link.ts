/**
 * One cell's connection to this server. Sends assignments and responds to requests. Updates go out one at a time: while
 * the cell is slow, changes are merged into the next message, so no queue builds up.
 */

import { z } from 'zod';
import {
  type CellMessage,
  cellMessageSchema,
  linkCodes,
  type MeasureOrder,
  type ServerMessage,
} from '../../api/cells/cell-protocol.ts';
import { type MetricsMessage, metricsMessageSchema } from '../../api/cells/metrics-message.ts';
import { type SinkReport, sinkReportSchema } from '../../api/log-sinks/sink-protocol.ts';
import { type RoutingMessage, routingMessageSchema } from '../../api/networking/service-list.ts';
import { type TrafficMessage, trafficMessageSchema } from '../../api/routes/edge-shapes.ts';
import { type Timer, within } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { parseJson } from '../../base/core/read-json.ts';
import type { Socket } from '../../base/socket.ts';
import { isUnsupported } from '../../model/release.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { reinstallHint, unsupportedText } from '../../wording/release-text.ts';
import type { CellContext } from '../cell-report.ts';
import type { LiveMetrics } from '../live-metrics.ts';
import { sinkListOf } from '../log-sinks/targets.ts';
import type { EdgeFeed } from '../routes/feed.ts';
import { AssignmentTracker } from './cell-assignments.ts';
import { answerCellRequest, type CellAnswer, isInstanceReport } from './cell-requests.ts';
import { requestsBehind } from './core/requests.ts';
import type { ReportQueue } from './report-queue.ts';

/** A cell that does not accept a message within this time is disconnected and has to reconnect. */
const sendDeadlineMs = 30_000;
/**
 * Maximum number of in-flight requests. At the limit the server stops reading, which applies backpressure to the cell.
 */
const maxOpenRequests = 1_000;
/**
 * A cell already knows the result of its own report, so the confirmation waits for the next message or for this delay.
 */
const echoMs = 2_000;
/** Maximum delay of the confirmation while the report queue is full. */
const busyEchoMs = 30_000;

export interface LinkOptions {
  readonly context: CellContext;
  readonly socket: Socket;
  /** Agents before 0.6 report their version only when they register. */
  readonly hasUnknownRelease: boolean;
  /** Shared by all cells. */
  readonly reports: ReportQueue;
  readonly clusterId: string;
  readonly server: string;
  /** How long to batch changes before the next message. */
  readonly gatherMs: () => number;
  /** Called for every message from the cell. */
  readonly heard: () => void;
  /** Receives the cell's metrics. If unset, no metrics are requested. */
  readonly figures?: LiveMetrics | undefined;
  readonly edge: EdgeFeed;
  readonly services: {
    /** Sends the list of services until the connection ends. */
    readonly follow: (send: (text: string) => Promise<void>) => Promise<void>;
    /** Called when the cell reports the status of its routing rules. */
    readonly routed: (message: RoutingMessage) => void;
  };
}

/** Create only after the replica has loaded. Otherwise the cell would receive an empty assignment list. */
export class CellLink {
  readonly #options: LinkOptions;
  readonly #context: CellContext;
  readonly #socket: Socket;
  readonly #told: AssignmentTracker;
  /** Whether the full assignment list has been sent. */
  #hasFull = false;
  #sentServers = '';
  #isDirty = true;
  /**
   * Keys of records changed since the last message, or undefined if any may have changed. Comparing all assignments on
   * every change would take a third of a busy server's time.
   */
  #changed: Set<string> | undefined;
  /** The timer for confirming the cell's own reports. */
  #echo: Timer | undefined;
  #isPumping = false;
  /** The containers in the last full metrics report. */
  #measured: string[] = [];
  /** True while a `measure` message is being sent. They repeat often, so a slow cell can skip some. */
  #isOrdering = false;
  /** Whether the cell has subscribed to the service list. */
  #isFollowing = false;
  /** Number of requests still awaiting a response. */
  #openCount = 0;
  #onAnswered: (() => void) | undefined;
  /** Until then, the cell is told nothing, so that one that is too old leaves its containers and routes as they are. */
  #isAdmitted: boolean;
  /** The latest subscriptions that arrived before the cell was admitted. */
  readonly #deferred = new Map<string, RoutingMessage | TrafficMessage>();
  /** Set if the cell has registered with a version that is too old. */
  refusedVersion: string | undefined;
  sinkReport: SinkReport | undefined;

  constructor(options: LinkOptions) {
    this.#options = options;
    this.#context = options.context;
    this.#socket = options.socket;
    this.#told = new AssignmentTracker(this.#context.cellId);
    this.#isAdmitted = !options.hasUnknownRelease;
  }

  /** Admits the cell once it has registered, through any server, with a supported version. */
  #admit(): boolean {
    if (this.#isAdmitted) return true;
    const presence = this.#context.replica.state.cells.get(this.#context.cellId)?.value;
    if (presence === undefined || this.refusedVersion !== undefined || isUnsupported(presence.version))
      return false;

    this.#isAdmitted = true;
    for (const message of this.#deferred.values()) this.#subscribe(message);
    return true;
  }

  /** Call when the cell's presence has changed. */
  wakeForPresence(): void {
    if (!this.#hasFull) this.wake();
  }

  /** Call when any of the cell's assignments or the server list may have changed. */
  wake(): void {
    this.#changed = undefined;
    this.#tell();
  }

  /** Call when the assignment records at `keys` have changed. */
  wakeFor(keys: ReadonlySet<string>): void {
    for (const key of keys) this.#changed?.add(key);
    if (this.#changed === undefined || this.#told.isNews(this.#context.replica.state, keys)) this.#tell();
    else this.#echo ??= this.#echoAfter(echoMs);
  }

  #echoAfter(waitedMs: number): Timer {
    return this.#context.clock.after(echoMs, () => {
      if (this.#options.reports.isFull && waitedMs < busyEchoMs)
        this.#echo = this.#echoAfter(waitedMs + echoMs);
      else this.#tell();
    });
  }

  /** Call when the cell's volumes may have changed. */
  wakeForVolumes(): void {
    this.#tell();
  }

  #tell(): void {
    this.#isDirty = true;
    void this.#pump();
  }

  /** Throws `Unavailable` if the cell has disconnected or the send times out. */
  send(message: ServerMessage): Promise<void> {
    return this.#sendText(JSON.stringify(message));
  }

  async #sendText(text: string): Promise<void> {
    const { clock, cellId } = this.#context;
    const late = (): Error => new SkepError('Unavailable', `host ${cellId} is not accepting messages`);
    await within(clock, sendDeadlineMs, late, this.#socket.send(text));
  }

  close(code: number, reason: string): void {
    this.#socket.close(code, reason);
  }

  /** Handles requests until the connection closes. */
  async run(): Promise<void> {
    void this.#pump();
    for await (const data of this.#socket.messages) {
      this.#options.heard();
      const message = parseMessage(data);
      if (typeof message === 'string') {
        this.#context.log.warn('cell.malformed_message', { reason: message });
        this.close(linkCodes.malformed, message);
        break;
      }
      if (message.type === 'figures') {
        this.#takeFigures(message);
        continue;
      }
      if (message.type === 'routing' || message.type === 'traffic') {
        if (this.#admit()) this.#subscribe(message);
        else this.#deferred.set(message.type, message);
        continue;
      }
      if (message.type === 'sinks') {
        this.sinkReport = message;
        continue;
      }
      this.#takeRequest(message);
      if (this.#openCount >= maxOpenRequests) await new Promise<void>((go) => (this.#onAnswered = go));
    }
    await this.#socket.closed;
    this.#echo?.cancel();
  }

  /** A cell includes its container list only when it has changed. */
  #takeFigures(message: MetricsMessage): void {
    const { of = this.#measured } = message;
    if (message.isAll) this.#measured = of;
    this.#options.figures?.take(this.#context.cellId, { ...message, of }, this.#measure);
  }

  #subscribe(message: RoutingMessage | TrafficMessage): void {
    if (message.type === 'routing') this.#takeRouting(message);
    else this.#options.edge.take(this.#context.cellId, message, this.#sendOrClose);
  }

  /** The first routing message subscribes the cell to the service list. */
  #takeRouting(message: RoutingMessage): void {
    const { follow, routed } = this.#options.services;
    routed(message);
    if (this.#isFollowing) return;
    this.#isFollowing = true;
    follow((text) => this.#sendText(text)).catch((error: unknown) => this.#failed(error));
  }

  readonly #sendOrClose = (message: ServerMessage): Promise<void> =>
    this.send(message).catch((error: unknown) => this.#failed(error));

  #failed(error: unknown): void {
    const { log, signal } = this.#context;
    if (!signal.aborted) log.warn('cell.send_failed', { reason: messageOf(error) });
    this.close(linkCodes.unready, 'the host is not accepting messages');
  }

  readonly #measure = (order: MeasureOrder): void => {
    if (this.#isOrdering) return;
    this.#isOrdering = true;
    this.send({ type: 'measure', ...order })
      .catch((error: unknown) => this.#context.log.debug('cell.order_lost', { reason: messageOf(error) }))
      .finally(() => {
        this.#isOrdering = false;
      });
  };

  /** The error is retryable, so the cell keeps its containers, and every server learns its version. */
  #refusalOf({ method, params }: CellMessage): CellAnswer | undefined {
    const version =
      method === 'register' ? versionSchema.safeParse(params).data?.presence.version : undefined;
    if (version !== undefined && isUnsupported(version))
      [this.refusedVersion, this.#isAdmitted] = [version, false];

    const { cellId } = this.#context;
    if (this.refusedVersion !== undefined) {
      // Agents log only the message, so it includes the hint.
      const message = `${unsupportedText(`host ${cellId}`, this.refusedVersion)}; ${reinstallHint}`;
      return { error: { code: 'Unavailable', message } };
    }
    if (method === 'register' || method === 'heartbeat' || this.#admit()) return undefined;
    return { error: { code: 'Unavailable', message: `host ${cellId} has not registered yet` } };
  }

  #takeRequest(message: CellMessage): void {
    this.#openCount += 1;
    const refusal = this.#refusalOf(message);
    if (refusal !== undefined) return void this.#respond(message, refusal);

    const handle = async (waitedMs: number): Promise<void> => {
      const answer = await answerCellRequest(this.#context, message.method, message.params, waitedMs);
      // Not awaited, so a cell that reads responses slowly cannot block other cells' reports.
      void this.#respond(message, answer);
    };
    if (isInstanceReport(message.method)) this.#options.reports.add(handle);
    else void handle(0);
  }

  async #respond({ id, method }: CellMessage, answer: CellAnswer): Promise<void> {
    try {
      await this.send({ type: 'response', id, ...answer });
    } catch (error) {
      this.#context.log.debug('cell.response_lost', { method, reason: messageOf(error) });
    }
    this.#openCount -= 1;
    this.#onAnswered?.();
    this.#onAnswered = undefined;
  }

  /** Sends messages in sequence while changes are pending. Only one loop runs at a time. */
  async #pump(): Promise<void> {
    if (this.#isPumping) return;
    this.#isPumping = true;
    const { clock, signal } = this.#context;
    try {
      while (this.#isDirty && !signal.aborted) {
        this.#isDirty = false;
        await this.#sendWelcome();
        if (this.#admit()) await this.#sendAssignments();
        await clock.sleep(this.#options.gatherMs(), signal);
      }
    } catch (error) {
      this.#failed(error);
    } finally {
      this.#isPumping = false;
    }
  }

  async #sendWelcome(): Promise<void> {
    const { clusterId, server } = this.#options;
    const records = [...this.#context.replica.state.servers.values()];
    const servers = records.map((record) => record.value.apiAddress).sort();
    const trust = this.#context.replica.state.trust?.value.epoch;
    const sinks = sinkListOf(this.#context.replica.state);
    const text = JSON.stringify([servers, trust ?? 0, sinks.list]);
    if (text === this.#sentServers) return;
    this.#sentServers = text;
    const takes = this.#options.figures === undefined ? {} : { figures: true };
    const welcome = {
      type: 'welcome',
      clusterId,
      server,
      servers,
      ...takes,
      services: true,
      openRequests: true,
      sinks,
    } as const;
    await this.send(trust === undefined ? welcome : { ...welcome, trust });
  }

  async #sendAssignments(): Promise<void> {
    const { state } = this.#context.replica;
    const keys = this.#changed;
    this.#changed = new Set();
    this.#echo?.cancel();
    this.#echo = undefined;
    const told = this.#told;
    const { changed, ...difference } =
      keys === undefined ? told.tellAll(state) : told.tellChanged(state, keys);
    const full = !this.#hasFull;
    this.#hasFull = true;
    const volumes = told.tellVolumes(state);
    if (changed || full || volumes !== undefined)
      await this.send({
        type: 'assignments',
        revision: state.revision,
        ...restoreOf(state),
        full,
        ...difference,
        ...requestsBehind(state.requests, difference, this.#context.clock.now()),
        ...(volumes && { volumes }),
      });
  }
}

const restoreOf = ({ restored }: ClusterState): { readonly epoch?: number } =>
  restored === undefined ? {} : { epoch: restored.value.at };

const versionSchema = z.object({ presence: z.object({ version: z.string().max(32) }) });

const schemas = {
  figures: metricsMessageSchema,
  routing: routingMessageSchema,
  traffic: trafficMessageSchema,
  sinks: sinkReportSchema,
} as const;

/** Returns the parsed message or an error string. */
function parseMessage(
  data: string | Uint8Array,
): CellMessage | MetricsMessage | RoutingMessage | TrafficMessage | SinkReport | string {
  if (typeof data !== 'string') return 'expected a text message';
  const json = parseJson(data);
  if (json === undefined) return 'message is not valid JSON';
  const type = typeof json === 'object' && json !== null && 'type' in json ? json.type : undefined;
  const schema =
    type === 'figures' || type === 'routing' || type === 'traffic' || type === 'sinks'
      ? schemas[type]
      : cellMessageSchema;
  const parsed = schema.safeParse(json);
  if (parsed.success) return parsed.data;
  const issue = parsed.error.issues[0];
  return `malformed message: ${issue?.path.join('.')}: ${issue?.message}`.slice(0, 120);
}
