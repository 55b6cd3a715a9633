/** Translates typing, pastes and colours between the operator's terminal and the program in a pane. */
import { distanceOf, nearestColour, type Rgb, rgbOf } from '../screen/colour.ts';

/** Terminals send a carriage return for the end of a line. Programs expect this. */
const lineEnds = /\r?\n/g;
/**
 * Escape characters in a paste are made visible. Otherwise an embedded end marker would end the paste early, and the
 * rest would be treated as typed input.
 */
const escape = '\u001b';

/** @param bracketed the program has enabled bracketed paste */
export function pasteInput(text: string, bracketed: boolean): string {
  const lines = text.replace(lineEnds, '\r');
  return bracketed ? `\u001b[200~${lines.replaceAll(escape, '\u241b')}\u001b[201~` : lines;
}

const cursorKey = /^[[O]([ABCDHF])$/;

/**
 * Translates cursor keys for the program's cursor key mode.
 * @param bytes a single key
 */
export function keyInput(bytes: string, applicationCursor: boolean): string {
  const key = bytes.startsWith(escape) ? cursorKey.exec(bytes.slice(1))?.[1] : undefined;
  if (key === undefined) return bytes;
  return `\u001b${applicationCursor ? 'O' : '['}${key}`;
}

// The number of colours the operator's terminal supports. A program's unsupported colours map to the nearest available
// one.

export type ColourDepth = 0 | 8 | 16 | 256;
/** The `Attr` value for the terminal's default colour. */
export const ownColour = 0x1ff;

/** @param index 0 to 255 */
export function paletteColour(index: number, depth: ColourDepth): number {
  if (depth === 0) return ownColour;
  return depth === 256 ? index : nearestColour(index, depth);
}

/** Caches results, since a screen has thousands of cells but few colours. */
const known = new Map<number, number>();
const knownMax = 4_096;

/** @param rgb 0xRRGGBB */
export function trueColour(rgb: number, depth: ColourDepth): number {
  if (depth === 0) return ownColour;
  let index = known.get(rgb);
  if (index === undefined) {
    index = nearestOfCube([(rgb >> 16) & 0xff, (rgb >> 8) & 0xff, rgb & 0xff]);
    if (known.size >= knownMax) known.clear();
    known.set(rgb, index);
  }
  return paletteColour(index, depth);
}

/** Skips the first 16 colours, which users customize. */
function nearestOfCube(wanted: Rgb): number {
  let best = 16;
  let least = Number.POSITIVE_INFINITY;
  for (let index = 16; index < 256; index += 1) {
    const distance = distanceOf(rgbOf(index), wanted);
    if (distance >= least) continue;
    least = distance;
    best = index;
  }
  return best;
}
