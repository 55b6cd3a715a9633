/** Runs page effects outside the UI (API calls, clipboard, editor, files) and sends the results back to the page. */

import type { RouteInput, RouteName } from '../api/endpoints.ts';
import { type Clock, pause } from '../base/clock.ts';
import { errorBodyOf } from '../base/core/errors.ts';
import { closeConsole } from '../client/console-sessions.ts';
import type { ClusterConnection } from './connection.ts';
import type { AppMessage, PageKey, ShellEffect } from './core/app/app-model.ts';
import type { Effect } from './core/page.ts';
import { findResources } from './find-resources.ts';
import type { Forwards } from './forwards.ts';
import type { Terminal } from './terminal.ts';

export interface EffectsOptions {
  readonly connection: ClusterConnection;
  readonly terminal: Terminal;
  readonly forwards: Forwards;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** The text as it was saved in the operator's editor; undefined when it was not changed. */
  editText(text: string, suffix: string): Promise<string | undefined>;
  /** Writes a file based on `name` to the dumps directory and resolves with its path. */
  saveText(name: string, text: string): Promise<string>;
  /** Runs a full-screen console until it ends or is detached. */
  fullConsole(open: Extract<Effect, { do: 'console' }>['open']): Promise<void>;
  send(message: AppMessage): void;
  /** Switches to the context's cluster. Throws if the context is missing or invalid. */
  switchContext(name: string): void;
  quit(): void;
}

type PageEffect = Extract<ShellEffect, { page: PageKey }>;

/** Never throws. Errors are reported to the requesting page or to the operator. */
export function runPageEffect(options: EffectsOptions, { page, effect }: PageEffect): void {
  const { send, terminal } = options;
  switch (effect.do) {
    case 'call':
      answer(options, page, effect.id, () => call(options, effect));
      return;
    case 'find':
      return answer(options, page, effect.id, () =>
        findResources(options.connection.client, effect, options.signal),
      );
    case 'wait':
      answer(options, page, effect.id, () => pause(options.clock, effect.ms, options.signal));
      return;
    case 'edit':
      answer(options, page, effect.id, () =>
        terminal.lend(() => options.editText(effect.text, effect.suffix)),
      );
      return;
    case 'save':
      options.saveText(effect.name, effect.text).then(
        (path) => {
          send({ kind: 'answer', page, id: effect.id, value: path });
          send({ kind: 'flash', level: 'info', text: `saved as ${path}` });
        },
        (error: unknown) => failed(send, error),
      );
      return;
    case 'console':
      options.fullConsole(effect.open).catch((error: unknown) => failed(send, error));
      return;
    case 'copy': {
      const sent = terminal.copy(effect.text);
      // There is no way to tell whether the terminal accepted the text.
      const text = sent
        ? `sent to your terminal's clipboard: ${effect.what}`
        : 'too large for the clipboard: save it to a file instead';
      send({ kind: 'flash', level: sent ? 'info' : 'warn', text });
      return;
    }
    case 'endConsole':
      answer(options, page, effect.id, () =>
        closeConsole({ client: options.connection.client, signal: options.signal }, effect.session),
      );
      return;
    case 'forward': {
      const started = options.forwards
        .start(effect.request)
        .then((text) => send({ kind: 'flash', level: 'info', text }));
      if (effect.id === undefined) started.catch((error: unknown) => failed(send, error));
      else answer(options, page, effect.id, () => started);
      return;
    }
    case 'endForward':
      return options.forwards.stop(effect.local);
    case 'context':
      try {
        options.switchContext(effect.name);
      } catch (error) {
        failed(send, error);
      }
      return;
    case 'suspend':
      terminal.suspend();
      return;
    case 'quit':
      options.quit();
      return;
  }
}

/** The server answers these only after it has queried registries or a backup repository, or scanned a volume. */
const slowRoutes: ReadonlySet<RouteName> = new Set<RouteName>([
  'planApplication',
  'applyApplication',
  'listVolumeBackups',
  'restoreVolume',
  'compareVolumeCopy',
  'takeOverVolume',
]);
const slowDeadlineMs = 120_000;

function call(
  { connection, signal }: EffectsOptions,
  { route, input }: Extract<Effect, { do: 'call' }>,
): Promise<unknown> {
  const limits = slowRoutes.has(route) ? { signal, deadlineMs: slowDeadlineMs } : { signal };
  // `call` in core/page.ts has already type-checked the input against the route.
  return connection.client.call(route, input as RouteInput<RouteName>, limits);
}

function answer(options: EffectsOptions, page: PageKey, id: string, work: () => Promise<unknown>): void {
  work().then(
    (value) => options.send({ kind: 'answer', page, id, value }),
    (error: unknown) => options.send({ kind: 'failed', page, id, error: errorBodyOf(error) }),
  );
}

function failed(send: EffectsOptions['send'], error: unknown): void {
  const { message, hint } = errorBodyOf(error);
  send({ kind: 'flash', level: 'error', text: message, hint });
}
