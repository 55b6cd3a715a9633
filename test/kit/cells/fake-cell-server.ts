/**
 * In-memory servers for a cell to connect to, without a store, brain or API. They share records that follow the model's
 * real state machines. Tests claim instances and inject server, quorum and connection failures.
 */
import {
  type AssignedLrp,
  type CellRequestName,
  type CellRequestParams,
  cellLinkPath,
  cellMessageSchema,
  cellRequests,
  cellStreamPath,
  type ServerMessage,
  type StreamRequest,
} from '../../../src/api/cells/cell-protocol.ts';
import { metricsMessageSchema, type NamedMetrics } from '../../../src/api/cells/metrics-message.ts';
import { type RoutingMessage, routingMessageSchema } from '../../../src/api/networking/service-list.ts';
import type { Clock } from '../../../src/base/clock.ts';
import { SkepError } from '../../../src/base/core/errors.ts';
import type { Dial, Socket, SocketEnd } from '../../../src/base/socket.ts';
import {
  type ActualLrp,
  type ActualMove,
  claim,
  crash,
  newActualLrp,
  retire,
  start,
} from '../../../src/model/actual-lrp.ts';
import type { CellPresence } from '../../../src/model/cell.ts';
import {
  type DesiredLrp,
  type DesiredLrpInput,
  desiredLrpSpecSchema,
  desireLrp,
} from '../../../src/model/desired-lrp.ts';
import {
  type CellId,
  cellIdSchema,
  type InstanceGuid,
  instanceGuidSchema,
  instanceName,
} from '../../../src/model/ids.ts';
import type { MoveCause } from '../../../src/model/move-cause.ts';
import {
  assignTask,
  completeTask,
  desireTask,
  failTask,
  rejectTask,
  startTask,
  type Task,
  type TaskInput,
  type TaskMove,
  taskSpecSchema,
} from '../../../src/model/task.ts';
import { assignedOn, confirmed, type FakeSession, type Mode, type Received } from '../fake-cell-answers.ts';
import { socketPair } from '../socket-pair.ts';

export class FakeServers {
  readonly addresses: readonly string[];
  readonly cellId: CellId;
  readonly received: Received[] = [];
  readonly actuals = new Map<string, ActualLrp>();
  readonly tasks = new Map<string, Task>();
  /** Whether assignments include failed tasks, so that the cell keeps their logs. Older servers omit them. */
  keepsFailures = false;
  readonly #desired = new Map<string, DesiredLrp>();
  readonly #modes = new Map<string, Mode>();
  readonly #links = new Set<FakeSession>();
  /** How the cell's links ended. */
  readonly ends: SocketEnd[] = [];
  readonly #streams = new Map<string, (socket: Socket) => void>();
  readonly #clock: Clock;
  clusterId = 'cluster-1';
  /** Whether the servers report which LRPs of crashed containers still exist. */
  knowsKept = true;
  /** The servers listed in the welcome message. */
  listed: readonly string[];
  /** Whether the servers accept metrics. Older releases close the link instead. */
  takesFigures = false;
  readonly figures: NamedMetrics[] = [];
  /** The routing progress that the cell has reported to each server. */
  readonly routing: { readonly server: string; readonly routing: RoutingMessage }[] = [];
  /** The name each server reports, by address. */
  readonly names = new Map<string, string>();
  /** Returns the value of a secret or file. */
  secret: (asked: CellRequestParams<'secret'>) => string = ({ name }) => `value of ${name}`;
  secretsStamp: string | undefined;
  /** Added to every assignment. */
  startTerms: Partial<AssignedLrp> = {};
  unmetDependency: string | undefined;
  presence: CellPresence | undefined;
  leaseId: string | undefined;
  #revision = 1;
  #names = 0;

  constructor(options: {
    readonly clock: Clock;
    readonly cellId: string;
    readonly addresses?: readonly string[];
  }) {
    this.#clock = options.clock;
    this.cellId = cellIdSchema.parse(options.cellId);
    this.addresses = options.addresses ?? ['10.0.0.1:7400'];
    this.listed = this.addresses;
    for (const address of this.addresses) this.#modes.set(address, 'up');
  }

  readonly dial: Dial = async (url) => {
    const { host, pathname } = new URL(url);
    if ((this.#modes.get(host) ?? 'down') === 'down') {
      throw new SkepError('Unavailable', `connection to ${host} refused`);
    }
    const pair = socketPair();
    if (pathname.startsWith(cellStreamPath)) {
      const id = pathname.slice(cellStreamPath.length);
      this.#streams.get(id)?.(pair.right);
      return pair.left;
    }
    if (pathname !== cellLinkPath) throw new SkepError('InvalidRequest', `unexpected dial of ${url}`);
    const link = { server: host, pair, socket: pair.right, sent: new Set<string>(), measured: [] };
    this.#links.add(link);
    void pair.right.closed.then((end) => {
      this.#links.delete(link);
      this.ends.push(end);
    });
    void this.#serve(link);
    return pair.left;
  };

  /**
   * `down` closes the links, `silent` simulates a power failure, `busy` answers only pings and heartbeats, `slow`
   * answers only pings, and `no-quorum` responds with Unavailable.
   */
  mode(mode: Mode, address?: string): void {
    for (const server of address === undefined ? this.addresses : [address]) this.#modes.set(server, mode);
    for (const { server, pair } of this.#links) {
      if (address !== undefined && server !== address) continue;
      if (mode === 'down') pair.cut();
      if (mode === 'silent') pair.silence();
    }
  }

  get links(): string[] {
    return [...this.#links].map(({ server }) => server).sort();
  }

  desire(input: DesiredLrpInput): DesiredLrp {
    const lrp = desireLrp(desiredLrpSpecSchema.parse(input), this.#clock.now(), 'epoch-1');
    this.#desired.set(lrp.guid, lrp);
    return lrp;
  }

  /** Updates an LRP without replacing its instances. */
  update(guid: string, change: Partial<DesiredLrp>): void {
    const before = this.#desired.get(guid);
    if (before === undefined) throw new Error(`${guid} is not desired`);
    this.#desired.set(guid, { ...before, ...change, modificationIndex: before.modificationIndex + 1 });
    this.#changed();
  }

  /** Claims an index for this cell, creating its record if needed. Returns the new instance guid. */
  claim(guid: string, index = 0): InstanceGuid {
    const desired = this.#desired.get(guid);
    if (desired === undefined) throw new Error(`${guid} is not desired`);
    const instanceGuid = instanceGuidSchema.parse(`${guid}-${index}-${++this.#names}`);
    const now = this.#clock.now();
    const before =
      this.actuals.get(instanceName(guid, index)) ??
      newActualLrp({ guid: desired.guid, index, domain: desired.domain }, now, 'epoch-1');
    this.#move(claim(before, { instanceGuid, cellId: this.cellId }, now));
    return instanceGuid;
  }

  retire(guid: string, index = 0, cause: MoveCause = { code: 'scaled', count: 0 }): void {
    this.#put(retire(this.actual(guid, index), cause, this.#clock.now()));
  }

  /** Removes the LRP and its instance records. */
  remove(guid: string): void {
    this.#desired.delete(guid);
    for (const name of this.actuals.keys()) if (name.startsWith(`${guid}/`)) this.actuals.delete(name);
    this.#changed();
  }

  /** Deletes the record without retiring it, as if another cell had claimed it or the LRP were gone. */
  forget(guid: string, index = 0): void {
    this.actuals.delete(instanceName(guid, index));
    this.#changed();
  }

  actual(guid: string, index = 0): ActualLrp {
    const actual = this.actuals.get(instanceName(guid, index));
    if (actual === undefined) throw new Error(`no record of ${guid}/${index}`);
    return actual;
  }

  /** A PENDING task that is assigned to this cell. */
  task(input: TaskInput): Task {
    const task = desireTask(taskSpecSchema.parse(input), this.#clock.now());
    this.#moveTask(assignTask(task, this.cellId, this.#clock.now()));
    return task;
  }

  reassign(guid: string): void {
    this.#moveTask(assignTask(this.taskOf(guid), this.cellId, this.#clock.now()));
  }

  /** Assigns a PENDING task to this cell and grants an attempt, as an in-flight request would. */
  grant(guid: string, attempt: string): void {
    const now = this.#clock.now();
    const assigned = assignTask(this.taskOf(guid), this.cellId, now);
    if (!assigned.ok) throw new Error(assigned.message);
    this.#moveTask(startTask(assigned.next, this.cellId, attempt, now));
  }

  cancel(guid: string): void {
    this.#moveTask(failTask(this.taskOf(guid), 'task was cancelled', this.#clock.now()));
  }

  taskOf(guid: string): Task {
    const task = this.tasks.get(guid);
    if (task === undefined) throw new Error(`no task ${guid}`);
    return task;
  }

  /** Counts the cell's requests for a method. */
  count(method: CellRequestName): number {
    return this.received.filter((one) => one.method === method).length;
  }

  /** Requests a stream from the cell and resolves with the client's end. */
  open(request: StreamRequest): Promise<Socket> {
    const link = [...this.#links][0];
    if (link === undefined) throw new Error('the cell has no link');
    const streamId = `s${++this.#names}`;
    const dialled = new Promise<Socket>((resolve) => this.#streams.set(streamId, resolve));
    void this.#send(link, { type: 'open', streamId, request });
    return dialled;
  }

  /** Resends the welcome message with a new server list. */
  relist(listed: readonly string[]): void {
    this.listed = listed;
    for (const link of this.#links) void this.#send(link, this.#welcome(link.server));
  }

  /** Sends a message to the cell on every link. */
  say(message: ServerMessage): void {
    for (const link of this.#links) void this.#send(link, message);
  }

  #welcome(address: string): ServerMessage {
    const server = this.names.get(address) ?? address;
    const takes = {
      figures: this.takesFigures,
      services: true,
      openRequests: true,
    };
    return { type: 'welcome', clusterId: this.clusterId, server, servers: [...this.listed], ...takes };
  }

  async #serve(link: FakeSession): Promise<void> {
    await this.#send(link, this.#welcome(link.server));
    await this.#tell(link, true);
    for await (const data of link.socket.messages) void this.#answer(link, String(data));
  }

  async #answer(link: FakeSession, text: string): Promise<void> {
    const json = JSON.parse(text) as { readonly type: string };
    if (this.takesFigures && json.type === 'figures') {
      const message = metricsMessageSchema.parse(json);
      const { of = link.measured } = message;
      if (message.isAll) link.measured = of;
      this.figures.push({ ...message, of });
      return;
    }
    if (json.type === 'routing') {
      this.routing.push({ server: link.server, routing: routingMessageSchema.parse(json) });
      return;
    }
    const { id, method, params } = cellMessageSchema.parse(json);
    this.received.push({ server: link.server, method, params });
    const mode = this.#modes.get(link.server);
    if (mode === 'silent' || mode === 'slow' || (mode === 'busy' && method !== 'heartbeat')) return;
    try {
      if (mode === 'no-quorum') throw new SkepError('Unavailable', 'the store has no quorum');
      const result = this.#handle(method, cellRequests[method].params.parse(params));
      await this.#send(link, { type: 'response', id, result });
    } catch (error) {
      if (!(error instanceof SkepError)) throw error;
      await this.#send(link, { type: 'response', id, error: error.toBody() });
    }
  }

  #handle(method: CellRequestName, params: unknown): unknown {
    const handlers: { readonly [N in CellRequestName]: (params: CellRequestParams<N>) => unknown } = {
      register: ({ presence }) => {
        this.presence = presence;
        this.leaseId ??= `lease-${++this.#names}`;
        return { leaseId: this.leaseId, ttlMs: 6_000, revision: this.#revision };
      },
      heartbeat: ({ leaseId }) => {
        if (leaseId !== this.leaseId) throw new SkepError('ResourceNotFound', 'the lease is gone');
        return {};
      },
      started: (p) => this.#report(p, (lrp) => start(lrp, { ...p, cellId: this.cellId }, this.#clock.now())),
      crashed: (p) =>
        this.#report(p, (lrp) =>
          crash(lrp, { ...p, cellId: this.cellId }, p.reason, this.#clock.now(), p.crashCause),
        ),
      stopped: (p) => {
        this.#owned(p);
        this.actuals.delete(instanceName(p.guid, p.index));
        this.#changed();
        return {};
      },
      secret: (p) => ({ base64: Buffer.from(this.secret(p)).toString('base64') }),
      startTask: (p) =>
        this.#reportTask(p, (task) => startTask(task, this.cellId, p.attempt, this.#clock.now())),
      completeTask: (p) =>
        this.#reportTask(p, (task) => completeTask(task, this.cellId, p, this.#clock.now())),
      rejectTask: (p) =>
        this.#reportTask(p, (task) => rejectTask(task, p.reason, this.#clock.now(), p.crashCause)),
      confirm: (p) => confirmed(this, this.#desired, p),
      consoleEvent: () => ({}),
      certificate: () => ({}),
      openRequests: ({ guid }) => ({ isOpen: guid === 'web', waitMs: 60_000 }),
      sources: () => ({}),
      sink: () => ({}),
      mayStart: () => ({}),
      unmetDependency: () => ({ reason: this.unmetDependency }),
      openVolume: () => ({}),
      changeMirror: () => ({}),
      renewPairs: () => [],
      reportVolumes: () => ({}),
    };
    return (handlers[method] as (params: unknown) => unknown)(params);
  }

  #owned(ref: { readonly guid: string; readonly index: number }): ActualLrp {
    const lrp = this.actuals.get(instanceName(ref.guid, ref.index));
    if (lrp === undefined) throw new SkepError('ResourceNotFound', `no record of ${ref.guid}/${ref.index}`);
    return lrp;
  }

  #report(
    ref: { readonly guid: string; readonly index: number },
    verb: (lrp: ActualLrp) => ActualMove,
  ): unknown {
    this.#move(verb(this.#owned(ref)));
    return {};
  }

  #reportTask({ guid }: { readonly guid: string }, verb: (task: Task) => TaskMove): unknown {
    const task = this.tasks.get(guid);
    if (task === undefined) throw new SkepError('ResourceNotFound', `no task ${guid}`);
    this.#moveTask(verb(task));
    return {};
  }

  #move(move: ActualMove): void {
    if (!move.ok) throw new SkepError(move.refusal, `refused: ${move.refusal}`);
    if (move.changed) this.#put(move);
  }

  #put(move: ActualMove): void {
    if (!move.ok) throw new SkepError(move.refusal, `refused: ${move.refusal}`);
    this.actuals.set(instanceName(move.next.guid, move.next.index), move.next);
    this.#changed();
  }

  #moveTask(move: TaskMove): void {
    if (!move.ok) throw new SkepError(move.refusal, move.message);
    this.tasks.set(move.next.guid, move.next);
    if (move.changed) this.#changed();
  }

  #changed(): void {
    this.#revision += 1;
    for (const link of this.#links) void this.#tell(link, false);
  }

  async #tell(link: FakeSession, full: boolean): Promise<void> {
    const assigned = assignedOn(link, this, this.#desired, full);
    await this.#send(link, { type: 'assignments', revision: this.#revision, full, ...assigned });
  }

  /** As in production, messages to a closed link are dropped. */
  async #send(link: FakeSession, message: ServerMessage): Promise<void> {
    await link.socket.send(JSON.stringify(message)).catch(() => this.#links.delete(link));
  }
}
