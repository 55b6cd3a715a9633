/** RGB values of the xterm palette, used to approximate colours on limited terminals and to check theme contrast. */

export type Rgb = readonly [red: number, green: number, blue: number];

/** The first sixteen colours as in xterm. Operators can change them in their terminals. */
const named: readonly Rgb[] = [
  [0, 0, 0],
  [205, 0, 0],
  [0, 205, 0],
  [205, 205, 0],
  [0, 0, 238],
  [205, 0, 205],
  [0, 205, 205],
  [229, 229, 229],
  [127, 127, 127],
  [255, 0, 0],
  [0, 255, 0],
  [255, 255, 0],
  [92, 92, 255],
  [255, 0, 255],
  [0, 255, 255],
  [255, 255, 255],
];

/** Numbers 16 to 231 are a cube with six levels on each side; 232 to 255 are greys. */
const level = (step: number): number => (step === 0 ? 0 : 55 + step * 40);

/** @param colour a palette number, 0 to 255 */
export function rgbOf(colour: number): Rgb {
  const first = named[colour];
  if (first !== undefined) return first;
  if (colour >= 232) {
    const grey = 8 + (colour - 232) * 10;
    return [grey, grey, grey];
  }
  const cube = colour - 16;
  return [level(Math.floor(cube / 36)), level(Math.floor(cube / 6) % 6), level(cube % 6)];
}

/**
 * The nearest of the first `colours` palette numbers. A colour keeps its hue, even if it is pale, and a grey stays
 * grey.
 */
export function nearestColour(colour: number, colours: 8 | 16): number {
  if (colour < colours) return colour;
  if (colour < 16) return colour - 8;
  const wanted = rgbOf(colour);
  let nearest = 0;
  let least = Number.POSITIVE_INFINITY;
  for (let candidate = 0; candidate < colours; candidate += 1) {
    const offered = rgbOf(candidate);
    if (hueOf(wanted) === undefined ? hueOf(offered) !== undefined : hueOf(offered) === undefined) continue;
    const distance = distanceOf(wanted, offered) + hueWeight * hueDistance(wanted, offered);
    if (distance >= least) continue;
    least = distance;
    nearest = candidate;
  }
  return nearest;
}

/** A difference of 30 degrees of hue counts as much as the difference between black and white. */
const hueWeight = 25;

/** Difference in degrees, 0 to 180; 0 when one of the colours is a grey. */
function hueDistance(a: Rgb, b: Rgb): number {
  const difference = Math.abs((hueOf(a) ?? 0) - (hueOf(b) ?? 0));
  return hueOf(a) === undefined ? 0 : Math.min(difference, 360 - difference);
}

/** The hue in degrees, or undefined for a colour that is nearly grey. */
function hueOf(rgb: Rgb): number | undefined {
  const [r, g, b] = rgb;
  const most = Math.max(...rgb);
  const range = most - Math.min(...rgb);
  if (range <= most / 3) return undefined;
  const sector = most === r ? (g - b) / range : most === g ? 2 + (b - r) / range : 4 + (r - g) / range;
  return (sector * 60 + 360) % 360;
}

/** Perceptual colour distance ("redmean"), from 0 to about 765. */
export function distanceOf([r1, g1, b1]: Rgb, [r2, g2, b2]: Rgb): number {
  const mean = (r1 + r2) / 2;
  const [r, g, b] = [r1 - r2, g1 - g2, b1 - b2];
  return Math.sqrt((2 + mean / 256) * r * r + 4 * g * g + (2 + (255 - mean) / 256) * b * b);
}

/** The WCAG 2 contrast ratio, from 1 (same colour) to 21 (black on white). */
export function contrastOf(a: Rgb, b: Rgb): number {
  const [light, dark] = [luminanceOf(a), luminanceOf(b)].sort((x, y) => y - x) as [number, number];
  return (light + 0.05) / (dark + 0.05);
}

function luminanceOf(colour: Rgb): number {
  const [r, g, b] = colour.map(linear) as [number, number, number];
  return 0.2126 * r + 0.7152 * g + 0.0722 * b;
}

/** sRGB 0 to 255 → linear 0 to 1. */
export function linear(value: number): number {
  const part = value / 255;
  return part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4;
}

export type Background = 'dark' | 'light';

const backgroundOf = (colour: Rgb): Background =>
  contrastOf(colour, [0, 0, 0]) > contrastOf(colour, [255, 255, 255]) ? 'light' : 'dark';

/** Parses a terminal's reply to OSC 11, such as `11;rgb:ffff/ffff/dddd`. */
export function reportedBackground(reply: string): Background | undefined {
  const [, red, green, blue] = /^11;rgba?:([\da-f]{1,4})\/([\da-f]{1,4})\/([\da-f]{1,4})/i.exec(reply) ?? [];
  const scale = (hex: string): number => (255 * Number.parseInt(hex, 16)) / (16 ** hex.length - 1);
  return red && green && blue ? backgroundOf([scale(red), scale(green), scale(blue)]) : undefined;
}
