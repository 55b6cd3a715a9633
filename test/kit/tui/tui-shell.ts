/**
 * Runs the terminal UI's shell (src/tui/run.ts) with a fake terminal, a fake server and a virtual clock. The panes use
 * real emulators.
 */

import { seededRng } from '../../../src/base/core/rng.ts';
import { parse, stringify } from '../../../src/cli/session/yaml.ts';
import type { Client } from '../../../src/client/client.ts';
import { createConsoles } from '../../../src/tui/consoles.ts';
import { keymapOf } from '../../../src/tui/core/actions/keymap.ts';
import { allPages } from '../../../src/tui/core/app/all-pages.ts';
import { appParts } from '../../../src/tui/core/app/app-parts.ts';
import { openLogs } from '../../../src/tui/log-feed.ts';
import { runTui, type TuiOptions } from '../../../src/tui/run.ts';
import { paneEmulator } from '../../../src/tui/terminal/emulator.ts';
import { buildActual } from '../builders.ts';
import { type FakeClient, fakeClient } from '../fake-client.ts';
import { fakeProgram } from '../fake-program.ts';
import { type VirtualClock, virtualClock } from '../virtual-clock.ts';
import { type FakeTerminal, fakeTerminal } from './fake-terminal.ts';
import { darkTheme, testShell } from './tui-app.ts';
import { clusterStatus, now, viewData } from './tui-data.ts';
import { detailData, planThatFits } from './tui-details-data.ts';

export interface TuiShell {
  readonly clock: VirtualClock;
  readonly terminal: FakeTerminal;
  /** The initial server, which serves the cluster in tui-data.ts. */
  readonly client: FakeClient;
  /** The exit status. */
  readonly ended: Promise<number>;
}

const instance = buildActual({
  guid: 'web',
  index: 0,
  cellId: 'host-05',
  instanceGuid: 'g-0',
  state: 'RUNNING',
});

/** A server of the fixed cluster, at that address. */
export function clusterServer(clock: VirtualClock, address: string): FakeClient {
  const client = fakeClient({
    clock,
    address,
    rows: (kind) => viewData[kind].slice(0, 200),
    data: detailData,
    answer: (route) => (route === 'plan' ? planThatFits : undefined),
    watched: [{ type: 'snapshot', revision: 1, rows: [{ key: 'web/0', row: instance }] }],
    output: 'a line of output \u001b[31mred\u001b[0m\r\n'.repeat(20),
  });
  client.status = clusterStatus;
  return client;
}

export interface TuiShellOptions
  extends Partial<Pick<TuiOptions, 'remember' | 'editText' | 'problems' | 'contexts'>> {
  /** Connects to another server. Defaults to returning the initial one. */
  readonly connect?: (clock: VirtualClock, address: string) => Client;
}

const noContexts: TuiOptions['contexts'] = {
  names: [],
  open(name) {
    throw new Error(`there is no context ${name}`);
  },
};

/** Opens the UI on the list of LRPs. */
export function openShell(options: TuiShellOptions = {}): TuiShell {
  const clock = virtualClock(now);
  const terminal = fakeTerminal();
  const client = clusterServer(clock, 'host-01:7400');
  const pages = allPages({ yaml: { parse, stringify } });
  const saveText = (): Promise<string> => Promise.resolve('/dumps/x.txt');
  const { connect, ...rest } = options;
  const ended = runTui({
    terminal,
    first: client,
    connect: (address) => connect?.(clock, address) ?? client,
    clock,
    rng: seededRng(1),
    home: pages.list({ kind: 'lrps' }),
    context: 'test',
    contexts: noContexts,
    settings: { readOnly: false, theme: 'dark', times: 'age', wide: false },
    commandHistory: [],
    problems: [],
    parts: appParts(pages, keymapOf().keymap, testShell),
    themeOf: () => darkTheme,
    openLogs: (connection, request, signal, timeOf) =>
      openLogs({ connection, clock, request, signal, timeOf }),
    consoles: ({ env: _, ...shell }) =>
      createConsoles({
        ...shell,
        clock,
        rng: seededRng(2),
        createEmulator: paneEmulator(256),
        runProgram: fakeProgram,
        saveText,
      }),
    editText: () => Promise.resolve(undefined),
    saveText,
    remember: () => undefined,
    ...rest,
  });
  return { clock, terminal, client, ended };
}
