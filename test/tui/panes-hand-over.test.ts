/** Tests full-screen consoles, which use the operator's real terminal instead of an emulator. */
import { describe, expect, test } from 'vitest';
import { SkepError } from '../../src/base/core/errors.ts';
import type { Size } from '../../src/tui/core/screen/key.ts';
import { PaneWorld } from '../kit/tui/pane-world.ts';

const encode = (text: string): Uint8Array => new TextEncoder().encode(text);

describe('a full-screen console', () => {
  class Wire {
    size: Size = { columns: 100, rows: 30 };
    output = '';
    input: (bytes: Uint8Array) => void = () => undefined;
    resized: (size: Size) => void = () => undefined;
    onInput(listener: (bytes: Uint8Array) => void): void {
      this.input = listener;
    }
    onResize(listener: (size: Size) => void): void {
      this.resized = listener;
    }
    async write(bytes: Uint8Array): Promise<void> {
      this.output += new TextDecoder().decode(bytes);
    }
  }

  test('passes bytes both ways, resizes, reconnects and detaches with the prefix key', async () => {
    const world = new PaneWorld();
    const wire = new Wire();
    const done = world.consoles.handOver(wire, { target: 'web/0', kind: 'shell', full: true }, 'ctrl-]');
    await world.settle();
    const cell = world.last;
    expect(cell.query).toMatchObject({ kind: 'console', columns: 100, rows: 30 });
    await cell.opens('cell-1.full');
    await cell.prints('\x1b[38;2;1;2;3mtrue');
    wire.input(encode('ls\r\x1d\x1d'));
    wire.resized({ columns: 50, rows: 10 });
    await world.settle();
    expect(wire.output).toContain('\x1b[38;2;1;2;3mtrue');
    expect(wire.output).toMatch(/^\s*\S*-- shell in web\/0 on cell-1; Ctrl-\] d to detach --/);
    expect(cell.input).toBe('ls\r\x1d');
    expect(cell.sizes().at(-1)).toEqual({ columns: 50, rows: 10 });
    cell.cut();
    await world.clock.advance(2_000);
    expect(wire.output).toContain('retrying; Ctrl-] d to detach');
    expect(world.last.query.session).toBe('cell-1.full');
    wire.input(encode('\x1dd'));
    await done;
    expect(wire.output).toContain('\x1b[?25h');
    expect(world.flashes().at(-1)).toContain('stays open for 10 minutes');
    expect(world.clock.pendingTimers).toBe(0);
  });

  test('fails with the reason if it cannot be opened', async () => {
    const world = new PaneWorld();
    world.refusal = new SkepError('ResourceNotFound', 'there is no web/9');
    const wire = new Wire();
    await expect(world.consoles.handOver(wire, { target: 'web/9', kind: 'shell' }, 'ctrl-]')).rejects.toThrow(
      'there is no web/9',
    );
  });
});
