/** Holds Node's warnings until the terminal UI closes, since printing them would corrupt the screen. */

const heldMax = 20;

export interface HeldWarnings {
  /** Restores normal printing and returns up to `heldMax` held warnings. */
  release(): readonly string[];
}

export function holdWarnings(): HeldWarnings {
  const printers = process.listeners('warning');
  const held: string[] = [];
  const hold = ({ name, message }: Error): void => {
    if (held.length < heldMax) held.push(`${name}: ${message}`);
  };
  process.removeAllListeners('warning');
  process.on('warning', hold);
  return {
    release() {
      process.off('warning', hold);
      for (const printer of printers) process.on('warning', printer);
      return held;
    },
  };
}
