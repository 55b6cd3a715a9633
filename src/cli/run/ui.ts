/** Wires up the terminal UI: terminal, pages, panes, files and clients. Loaded only when the UI opens. */

import { hostname } from 'node:os';
import { seededRng } from '../../base/core/rng.ts';
import { lazyLinear } from '../../base/linear-expression.ts';
import { limitYoungGeneration } from '../../base/node/own-process.ts';
import type { Yaml } from '../../client/core/edit-text.ts';
import { editorOf, editText } from '../../client/editor.ts';
import { openCharts } from '../../tui/blessed/charts.ts';
import { openOperatorTerminal } from '../../tui/blessed/operator-terminal.ts';
import { createConsoles } from '../../tui/consoles.ts';
import type { Keymap } from '../../tui/core/actions/keymap.ts';
import { allPages } from '../../tui/core/app/all-pages.ts';
import { appParts } from '../../tui/core/app/app-parts.ts';
import type { Charts, Settings } from '../../tui/core/page.ts';
import { paletteOf } from '../../tui/core/screen/palettes.ts';
import { glyphsFor, type Theme, themeOf } from '../../tui/core/screen/theme.ts';
import { openLogs } from '../../tui/log-feed.ts';
import type { OperatorFiles } from '../../tui/operator-files.ts';
import { type ClusterTarget, runTui, type TuiOptions } from '../../tui/run.ts';
import { paneEmulator } from '../../tui/terminal/emulator.ts';
import type { Terminal } from '../../tui/terminal.ts';
import { serverPass } from '../auth/server-pass.ts';
import type { Verb } from '../command-list/verbs.ts';
import { escapeText } from '../core/escape.ts';
import type { Cli } from '../session/cli.ts';
import { tlsOf } from '../session/contexts.ts';
import { loadContext } from '../session/load-context.ts';
import { type SshTunnel, tunnelOf } from '../ssh/tunnel.ts';
import { captureConsole } from './capture-console.ts';
import { holdWarnings } from './held-warnings.ts';
import { refuseLimited, rolesOf } from './ui-access.ts';
import { UiClients } from './ui-clients.ts';
import { clusterEnv, programs, shellLanguage } from './ui-shell.ts';

export interface UiOptions {
  readonly cli: Cli;
  readonly verbs: readonly Verb[];
  readonly readOnly: boolean;
  readonly theme: string | undefined;
  readonly files: OperatorFiles;
  readonly keymap: Keymap;
  readonly yaml: Yaml;
  /** Problems in the operator's files, which the UI shows. */
  readonly problems: readonly string[];
}

/** Resolves with the exit status. Without a terminal, throws `InvalidRequest` suggesting an alternative. */
export async function runUi(options: UiOptions): Promise<number> {
  const { cli, files, keymap, yaml } = options;
  const { io } = cli;
  refuseLimited(cli.context);
  const kept = await files.load();
  await logInFirst(cli);
  const terminal = openOperatorTerminal({ clock: io.clock, env: io.env });
  limitYoungGeneration();
  const { theme = 'auto', times = 'age', wide = false, ...more } = kept.settings;
  const settings: Settings = {
    ...more,
    readOnly: options.readOnly,
    theme: options.theme ?? theme,
    times,
    wide,
  };
  const pages = allPages({ yaml, linear: lazyLinear() });
  // Not security sensitive: this only adds jitter to retries across terminals.
  const rng = seededRng(io.clock.now() ^ process.pid);
  // The command's own client would print stale-data warnings over the UI.
  const clients = new UiClients(io, cli.signal);
  const named = cli.context;
  const first = clients.client(cli.address, named);
  const pass = serverPass(cli, first);
  const place: ClusterTarget = {
    first,
    connect: (apiAddress) => clients.client(pass.addressOf(apiAddress), named),
    context: contextName(cli),
    isUnnamed: named === undefined || 'socketPath' in cli.address,
    roles: 'socketPath' in cli.address ? undefined : rolesOf(named),
    env: clusterEnv(cli),
  };
  const tunnels = new Map<string, SshTunnel | undefined>();
  const warnings = holdWarnings();
  const running = runTui({
    terminal,
    ...place,
    contexts: otherContexts(cli, clients, place, tunnels),
    clock: io.clock,
    rng,
    home: pages.list({ kind: 'lrps' }),
    settings,
    problems: [kept.problem, ...options.problems].filter((text) => text !== ''),
    commandHistory: kept.commandHistory,
    parts: appParts(pages, keymap, shellLanguage(io, options.verbs)),
    themeOf: themes(terminal),
    charts: lazyCharts(),
    captureOutput: captureConsole,
    openLogs: (connection, request, signal, timeOf) =>
      openLogs({ connection, clock: io.clock, request, signal, timeOf }),
    consoles: ({ env, ...shell }) =>
      createConsoles({
        ...shell,
        runProgram: programs(io, env),
        clock: io.clock,
        rng,
        createEmulator: paneEmulator(terminal.features.colours),
        saveText: (name, text) => files.saveText(name, text),
      }),
    editText: (text, suffix) => editText(editorOf(io.env), text, suffix),
    saveText: (name, text) => files.saveText(name, text),
    remember: (state, onProblem) => {
      // Saves in the background. The promise never rejects.
      void files.keep(state.settings, state.commandHistory, onProblem);
    },
  });
  return await running.finally(() => {
    clients.close();
    for (const tunnel of tunnels.values()) tunnel?.close();
    for (const warning of warnings.release()) io.stderr.write(`skep: ${escapeText(warning)}\n`);
  });
}

/**
 * Logs in before the UI takes over the screen, while ssh can still prompt. The UI shows a failure like a server outage.
 */
async function logInFirst({ address, signal }: Cli): Promise<void> {
  if ('tls' in address) await address.tunnel?.ready(signal).catch(() => signal.throwIfAborted());
}

/** Lists the operator's contexts, plus the cluster that the UI started on. */
function otherContexts(
  cli: Cli,
  clients: UiClients,
  began: ClusterTarget,
  tunnels: Map<string, SshTunnel | undefined>,
): TuiOptions['contexts'] {
  const { contexts } = cli.io;
  return {
    names: [...new Set([began.context, ...contexts.list()])],
    open(name) {
      if (name === began.context) return began;
      const named = loadContext(contexts, name);
      refuseLimited(named);
      const tls = tlsOf(named.context);
      const tunnel = tunnels.get(name) ?? tunnelOf(cli.io, named.context);
      tunnels.set(name, tunnel);
      return {
        context: name,
        isUnnamed: false,
        roles: rolesOf(named),
        env: { SKEP_CONTEXT: name, SKEP_SERVER: '' },
        first: clients.client({ servers: named.context.servers, tls, tunnel }, named),
        connect: (apiAddress) => clients.client({ servers: [apiAddress], tls, tunnel }, named),
      };
    },
  };
}

/** The cluster's display name: its context or its address. */
function contextName({ client, address, context }: Cli): string {
  return 'socketPath' in address ? hostname() : (context?.name ?? client.address);
}

/** Loads charts when a page draws the first one. Until then, and if that fails, pages draw sparklines. */
function lazyCharts(): Charts {
  let charts: Charts | undefined;
  let isAsked = false;
  return {
    line(canvas, chart, theme) {
      if (!isAsked) {
        isAsked = true;
        openCharts().then(
          (opened) => (charts = opened),
          () => undefined,
        );
      }
      return charts?.line(canvas, chart, theme) ?? false;
    },
  };
}

/** Caches themes, since every frame needs one. Rebuilds a theme if the detected terminal features change. */
function themes(terminal: Terminal): (name: string) => Theme {
  const made = new Map<string, Theme>();
  return (name) => {
    const { features } = terminal;
    const glyphs = glyphsFor(features);
    const key = `${name} ${features.background}`;
    const known = made.get(key);
    if (known?.glyphs === glyphs) return known;
    const theme = themeOf(name, paletteOf(name, features.colours, features.background), glyphs);
    made.set(key, theme);
    return theme;
  };
}
