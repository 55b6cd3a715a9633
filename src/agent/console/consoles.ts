/**
 * Opens and lists this cell's consoles, and records them in the event log. Consoles close when the agent stops. After
 * an agent is killed, the next one terminates the leftover programs.
 */

import { type ConsoleInfo, consoleSessionsMax, loginShells } from '../../api/cells/console-shapes.ts';
import { controlSchema, unpackFrame } from '../../api/cells/stream-frames.ts';
import type { Clock } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { type Rng, randomName } from '../../base/core/rng.ts';
import type { Log } from '../../base/log.ts';
import type { Socket } from '../../base/socket.ts';
import { withoutExecArguments } from '../../rules/hidden-values.ts';
import { hostShellIsOff, mayNotEnterHost } from '../../wording/cells/host-shell.ts';
import type { Container } from '../core/container.ts';
import type { CreateEmulator } from '../emulator.ts';
import type { OpenHostShell } from '../host.ts';
import { drain, sendControl, sendData } from '../links/send.ts';
import type { ConsoleRequest, StreamService } from '../links/stream-service.ts';
import type { Runtime } from '../runtime.ts';
import type { Pauses } from '../volumes/pauses.ts';
import { ConsoleClient } from './client.ts';
import type { ConsoleEvents } from './events.ts';
import { type ConsolePlace, containerPlace, hostPlace } from './place.ts';
import { consoleVariable } from './program.ts';
import { ConsoleSession } from './session.ts';

const nameLength = 6;
const messageMaxChars = 1_000;
/** How many of the oldest unused consoles an error names. */
const oldestNamed = 3;

export interface ConsolesOptions {
  readonly cellId: string;
  readonly runtime: Runtime;
  readonly pauses: Pick<Pauses, 'startWhenResumed'>;
  readonly createEmulator: CreateEmulator;
  /** Unset unless the cell's settings allow host shells. */
  readonly hostShell?: OpenHostShell | undefined;
  readonly events: ConsoleEvents;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
  /** Ends all consoles. */
  readonly signal: AbortSignal;
  find(instanceGuid: string): Container | undefined;
}

type OpenRequest = Extract<ConsoleRequest, { kind: 'console' }>;

export class Consoles implements StreamService<ConsoleRequest> {
  readonly #options: ConsolesOptions;
  readonly #sessions = new Map<string, ConsoleSession>();
  /** Resolves when the signal has aborted and all consoles have ended. */
  readonly done: Promise<void>;
  readonly #opening = new Set<string>();
  /** The containers in which an earlier agent may have left a console. Undefined before the first sweep. */
  #unswept: Set<string> | undefined;

  constructor(options: ConsolesOptions) {
    this.#options = options;
    const { signal } = options;
    this.done = new Promise<void>((resolve) => {
      const end = (): void => void this.#endAll().then(resolve);
      if (signal.aborted) end();
      else signal.addEventListener('abort', end, { once: true });
    });
  }

  async serve(socket: Socket, request: ConsoleRequest, signal: AbortSignal): Promise<void> {
    if (request.kind === 'consoles') {
      await this.#list(socket, request.instanceGuid);
      return;
    }
    const { session: id, by, via, watch, size } = request;
    const session = id === undefined ? await this.#open(request, signal) : this.#find(id, request);
    const client = new ConsoleClient({ socket, isWatching: watch, by, size });
    if (id !== undefined) {
      const how = watch ? 'is being watched' : 'was reattached';
      this.#tell('console.resumed', session.info, `${how} through server ${via}`, by);
    }
    await this.#attach(session, client, id !== undefined);
  }

  /** The consoles of one instance, or all, the oldest first. */
  list(instanceGuid?: string): ConsoleInfo[] {
    const all = [...this.#sessions.values()].map((session) => session.info);
    return all
      .filter((info) => instanceGuid === undefined || info.instanceGuid === instanceGuid)
      .sort((a, b) => a.openedAt - b.openedAt);
  }

  /**
   * Kills console programs that a previous agent left in these containers, since their screens are lost. Each call
   * rechecks the containers not yet found clean. Throws engine errors.
   */
  async sweep(containers: readonly Container[]): Promise<void> {
    const { runtime, log, signal } = this.#options;
    const running = containers.filter(({ state }) => state === 'running').map(({ id }) => id);
    this.#unswept ??= new Set(running);
    const matches = (name: string): boolean => !this.#sessions.has(name) && !this.#opening.has(name);
    for (const id of running) {
      if (!this.#unswept.has(id)) continue;
      const { ended, unknown } = await runtime.endExecs(id, { variable: consoleVariable, matches, signal });
      if (ended > 0) log.info('console.left_ended', { container: id, ended });
      if (ended + unknown === 0) this.#unswept.delete(id);
    }
  }

  async #list(socket: Socket, instanceGuid: string | undefined): Promise<void> {
    await sendControl(socket, { kind: 'opened' });
    void drain(socket);
    await sendData(socket, { cellId: this.#options.cellId, consoles: this.list(instanceGuid) });
    await sendControl(socket, { kind: 'exit' });
  }

  #find(id: string, { mayEnterHost }: OpenRequest): ConsoleSession {
    const session = this.#sessions.get(id);
    // Also applies to watchers, who must not see what root types on a host.
    if (session?.info.host === true && mayEnterHost !== true) throw mayNotEnterHost(this.#options.cellId);
    if (session !== undefined) return session;
    throw new SkepError('ResourceNotFound', `console ${id} does not exist, or has ended`, {
      field: 'session',
      hint: 'list the open consoles: skep console ls. To see why a console ended: skep events',
    });
  }

  async #open(request: OpenRequest, signal: AbortSignal): Promise<ConsoleSession> {
    const place = this.#placeOf(request, signal);
    this.#mustHaveRoom();
    const { cellId, rng, createEmulator, clock, log } = this.#options;
    const id = `${cellId}.${randomName(rng, nameLength)}`;
    const { size, by, via } = request;
    this.#opening.add(id);
    const opened = ConsoleSession.start({ id, place, size, by, createEmulator, clock, log });
    const session = await opened
      .then((started) => {
        this.#keep(started, request);
        return started;
      })
      .finally(() => this.#opening.delete(id));
    if (signal.aborted) void session.close('the client disconnected before the console opened', undefined);
    const shell = loginShells[place.isHost ? 1 : 0];
    const what = place.args.length === 0 ? shell : place.args.join(' ').slice(0, 200);
    this.#tell('console.opened', session.info, `opened through server ${via}: ${what}`, by);
    return session;
  }

  /** Resolves where to open the console. Throws if that is not possible. */
  #placeOf({ host, mayEnterHost, instanceGuid, args, user }: OpenRequest, signal: AbortSignal): ConsolePlace {
    const { find, cellId, runtime, pauses, clock, hostShell } = this.#options;
    if (host === true) {
      if (hostShell === undefined) throw hostShellIsOff(cellId);
      if (mayEnterHost !== true) throw mayNotEnterHost(cellId);
      return hostPlace(cellId, hostShell);
    }
    const container = find(instanceGuid);
    const exec: Runtime['exec'] = (id, how) =>
      pauses.startWhenResumed(id, signal, () => runtime.exec(id, how));
    if (container?.state === 'running')
      return containerPlace({ runtime, exec, clock, container, args, user });
    throw new SkepError('NotRunning', 'its container is not running', {
      hint: "run 'skep why' for details",
    });
  }

  #keep(session: ConsoleSession, request: OpenRequest): void {
    const { session: id } = session.info;
    this.#sessions.set(id, session);
    void session.ended.then((end) => {
      const info = session.info;
      this.#sessions.delete(id);
      const status = end.code === undefined ? '' : `, status ${end.code}`;
      this.#tell('console.closed', info, `${end.reason ?? 'exited'}${status}`, end.by ?? request.by);
    });
  }

  #mustHaveRoom(): void {
    if (this.#sessions.size + this.#opening.size < consoleSessionsMax) return;
    const detached = this.list().filter(({ detachedAt }) => detachedAt !== undefined);
    const oldest = detached
      .sort((a, b) => (a.detachedAt ?? 0) - (b.detachedAt ?? 0))
      .slice(0, oldestNamed)
      .map(({ session, by }) => `${session} (opened by ${by})`);
    throw new SkepError(
      'Busy',
      `host ${this.#options.cellId} has reached the limit of ${consoleSessionsMax} consoles`,
      {
        hint:
          oldest.length === 0
            ? 'all consoles are in use. To list them: skep console ls'
            : `close an unused console: skep console close ID. The oldest consoles are ${oldest.join(', ')}`,
      },
    );
  }

  async #attach(session: ConsoleSession, client: ConsoleClient, resumed: boolean): Promise<void> {
    await session.join(client, resumed);
    const { log } = this.#options;
    this.#pumpInput(session, client).catch((error: unknown) =>
      log.debug('console.input_ended', { reason: messageOf(error) }),
    );
    await Promise.race([client.socket.closed, session.ended]);
    session.leave(client);
  }

  async #pumpInput(session: ConsoleSession, client: ConsoleClient): Promise<void> {
    for await (const data of client.socket.messages) {
      const frame = typeof data === 'string' ? undefined : unpackFrame(data);
      if (frame?.channel === 'stdin') await session.type(client, frame.payload);
      if (frame?.channel !== 'control') continue;
      // Not awaited: closing a console takes time, and other client messages must still be read.
      session.control(client, controlOf(frame.payload)).catch((error: unknown) => {
        const known = error instanceof SkepError ? error : new SkepError('InvalidRequest', messageOf(error));
        client.control({ kind: 'notice', code: known.code, message: known.message });
      });
    }
  }

  #tell(
    type: 'console.opened' | 'console.resumed' | 'console.closed',
    info: ConsoleInfo,
    message: string,
    by: string,
  ): void {
    const { session, target } = info;
    const at = this.#options.clock.now();
    this.#options.log.info(type, { session, target, message: withoutExecArguments(type, message), by });
    this.#options.events.add({
      type,
      session,
      at,
      subject: target,
      message: `console ${session} ${message}`.slice(0, messageMaxChars),
      by,
    });
  }

  async #endAll(): Promise<void> {
    const { cellId } = this.#options;
    const reason = `the agent on host ${cellId} is shutting down`;
    await Promise.all([...this.#sessions.values()].map((session) => session.close(reason, undefined)));
  }
}

/** Parses a control message. Throws if the payload is invalid. */
function controlOf(payload: Uint8Array) {
  return controlSchema.parse(JSON.parse(new TextDecoder().decode(payload)));
}
