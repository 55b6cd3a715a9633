/** Console input across reconnects, in a pane and in full screen. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { intBetween, type Rng, randomName, seededRng } from '../../src/base/core/rng.ts';
import type { Socket } from '../../src/base/socket.ts';
import { drawWorkspace } from '../../src/tui/core/consoles/workspace-draw.ts';
import { canvasOf, createFrame, frameText } from '../../src/tui/core/screen/frame.ts';
import { paletteOf } from '../../src/tui/core/screen/palettes.ts';
import { themeOf, unicodeGlyphs } from '../../src/tui/core/screen/theme.ts';
import { cellWorld } from '../kit/cells/cell-world.ts';
import { socketPair } from '../kit/socket-pair.ts';
import { PaneWorld } from '../kit/tui/pane-world.ts';

const theme = themeOf('dark', paletteOf('dark', 256), unicodeGlyphs);

function openPane(world: PaneWorld) {
  world.add();
  return {
    type: (text: string) => world.type(text),
    confirm: () => world.consoles.run({ do: 'reconnect', pane: '1' }),
    screen() {
      const frame = createFrame(80, 24);
      drawWorkspace(world.workspace, canvasOf(frame), { theme, screens: world.consoles.screens });
      return frameText(frame);
    },
  };
}

function openFullScreen(world: PaneWorld) {
  let output = '';
  let onInput = (_: Uint8Array): void => undefined;
  const wire = {
    size: world.size,
    onInput: (listener: typeof onInput) => void (onInput = listener),
    onResize: () => undefined,
    write: async (bytes: Uint8Array) => void (output += new TextDecoder().decode(bytes)),
  };
  void world.consoles.handOver(wire, { target: 'web/0', kind: 'shell', full: true }, 'ctrl-]');
  const type = (text: string): void => onInput(new TextEncoder().encode(text));
  return { type, confirm: () => type('\x1dr'), screen: () => output.split('\x1b[2J').at(-1) };
}

/** Delays frames, and cuts the client off at random. Frames in transit are then lost, or reach the cell late. */
function flakyRelay(cell: Socket, { clock }: PaneWorld, rng: Rng, shouldCut: () => boolean): Socket {
  const { left, right } = socketPair({ maxQueued: 8 });
  const { signal } = new AbortController();
  let maxDelayMs = 30;
  const relay = async (from: Socket, to: Socket): Promise<void> => {
    for await (const frame of from.messages) {
      await clock.sleep(intBetween(rng, 0, maxDelayMs), signal);
      if (shouldCut()) {
        right.close(1006);
        maxDelayMs = 1_000;
        if (rng.next() < 0.5) return cell.close();
      }
      await to.send(frame).catch(() => undefined);
    }
    to.close();
  };
  void relay(right, cell);
  void relay(cell, right);
  return left;
}

describe.each([
  ['a pane', openPane],
  ['full screen', openFullScreen],
])('%s', (_, open) => {
  const seeds = Array.from({ length: 20 }, (_unused, seed) => seed);

  test.each(seeds)('delivers every byte once and in order across random cuts (seed %i)', async (seed) => {
    const rng = seededRng(seed);
    const cell = await cellWorld();
    onTestFinished(() => cell.stopAgent());
    cell.servers.desire({ guid: 'web', image: 'app' });
    const instanceGuid = cell.servers.claim('web');
    await cell.until(() => cell.servers.actual('web').state === 'RUNNING');

    let cutRate = 0.08;
    let reconnects = 0;
    const world: PaneWorld = new PaneWorld(undefined, {
      async openStream({ session }) {
        if (session !== undefined) reconnects += 1;
        const request = { instanceGuid, session, watch: false, args: [], by: 'ann', via: 'server-a' };
        const socket = await cell.servers.open({ kind: 'console', ...request });
        return flakyRelay(socket, world, rng, () => rng.next() < cutRate);
      },
    });
    const terminal = open(world);

    let typed = '';
    while (reconnects < 6) {
      const text = randomName(rng, rng.next() < 0.03 ? 20_000 : intBetween(rng, 1, 5));
      typed += text;
      terminal.type(text);
      await world.clock.advance(rng.next() < 0.7 ? 0 : intBetween(rng, 1, 1_500));
    }
    cutRate = 0;
    for (let i = 0; i < 3; i++) {
      await world.clock.advance(20_000);
      await world.settle();
    }

    expect(cell.runtime.processes.at(-1)?.input.join('')).toBe(typed);
    expect(terminal.screen()).not.toMatch(/input paused|pasting:/);
  });
});
