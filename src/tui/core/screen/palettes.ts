/**
 * The themes, as palette numbers, because blessed matches hexadecimal colours badly. Red and yellow are reserved for
 * errors and warnings. Each theme exists for 256 colours and for 8; `mono` needs none.
 */

import type { Background } from './colour.ts';
import type { Style } from './frame.ts';
import type { Palette, Role } from './theme.ts';

export const themeNames = ['dark', 'light', 'high-contrast', 'deuteranopia', 'tritanopia', 'mono'] as const;
export type ThemeName = (typeof themeNames)[number];

/** The values of `--theme` and `:theme`. `auto` follows the terminal's background. */
export const themeChoices = ['auto', ...themeNames] as const;

/** Chooses the theme. Without colours it is `mono`, and for an unknown name it is `dark`. */
export function paletteOf(name: string, colours: 0 | 8 | 16 | 256, background?: Background): Palette {
  if (name === 'auto' && background === undefined && colours > 0)
    return colours === 256 ? neutral.rich : neutral.poor;

  const theme = themeNames.find((each) => each === (name === 'auto' ? background : name)) ?? 'dark';
  if (colours === 0 || theme === 'mono') return mono;
  return (colours === 256 ? rich : poor)[theme];
}

/** The styles that differ between themes. */
interface Accents {
  readonly ok: Style;
  readonly warn: Style;
  readonly bad: Style;
  /** For keys in hints. */
  readonly key: Style;
  readonly marked: Style;
  /** `one` and `other` only have to look different, for example for two instances in one log. */
  readonly one: Style;
  readonly other: Style;
  /** Background and foreground for irreversible changes. */
  readonly danger: Style;
}

/** Repeats the styles if there are fewer than roles. */
function nameStyles(styles: readonly Style[]) {
  const at = (index: number): Style => styles[index % styles.length] ?? {};
  return { name1: at(0), name2: at(1), name3: at(2), name4: at(3), name5: at(4), name6: at(5), name7: at(6) };
}

const bold: Style = { bold: true };
const reversed: Style = { inverse: true };

/** Styles that need no colour. */
const plain = {
  text: {},
  dim: {},
  strong: bold,
  title: bold,
  border: {},
  borderFocused: bold,
  header: bold,
  cursorRow: reversed,
  idle: {},
  changed: bold,
  hint: {},
  input: { underline: true },
  match: reversed,
  flashInfo: {},
  button: {},
  buttonFocused: bold,
  badge: { inverse: true, bold: true },
  chart1: {},
  chart4: bold,
  tab: bold,
  ...nameStyles([]),
} as const satisfies Partial<Record<Role, Style>>;

const paletteWith = ({ ok, warn, bad, key, marked, one, other, danger }: Accents): Palette => ({
  ...plain,
  ok,
  warn,
  bad,
  key,
  marked,
  flashWarn: warn,
  flashError: bad,
  danger,
  badgeDanger: danger,
  chart2: one,
  chart3: other,
  ...nameStyles([one, other]),
});

/** @param colours the colours for ok, warn and bad, two accents, and the `danger` background */
const accents = (
  [ok, warn, bad, one, other, ground]: readonly [number, number, number, number, number, number],
  onGround: number,
): Accents => ({
  ok: { fg: ok },
  warn: { fg: warn, bold: true },
  bad: { fg: bad, bold: true },
  key: { fg: one, bold: true },
  marked: { fg: one, underline: true },
  one: { fg: one },
  other: { fg: other },
  danger: { fg: onGround, bg: ground, bold: true },
});

type Coloured = Exclude<ThemeName, 'mono'>;

/** The greys and extra hues that 256 colours allow. */
interface Shades {
  readonly dim: number;
  readonly border: number;
  readonly selection: Style;
  readonly charts: readonly [number, number];
  readonly names: readonly number[];
}

const onDark: Shades = {
  dim: 246,
  border: 240,
  selection: { fg: 231, bg: 24 },
  charts: [75, 147],
  names: [75, 213, 79, 141, 180, 117, 150],
};
const onLight: Shades = {
  dim: 242,
  border: 249,
  selection: { fg: 16, bg: 153 },
  charts: [26, 61],
  names: [26, 126, 23, 92, 95, 24, 58],
};

const shaded = (base: Accents, { dim, border, selection, charts, names }: Shades): Palette => ({
  ...paletteWith(base),
  ...nameStyles(names.map((fg) => ({ fg }))),
  dim: { fg: dim },
  hint: { fg: dim },
  header: { fg: dim, bold: true },
  border: { fg: border },
  cursorRow: { ...selection, bold: true },
  buttonFocused: { ...selection, bold: true },
  tab: base.key,
  chart1: { fg: charts[0] },
  chart4: { fg: charts[1] },
});

const rich: Readonly<Record<Coloured, Palette>> = {
  dark: shaded(accents([114, 221, 203, 116, 176, 124], 231), onDark),
  light: shaded(accents([28, 130, 160, 23, 90, 124], 231), onLight),
  'high-contrast': paletteWith(accents([46, 226, 210, 51, 219, 88], 231)),
  // For people who cannot tell red from green: blue is good and orange is bad, in the colours of Okabe and Ito.
  deuteranopia: shaded(accents([75, 228, 208, 117, 219, 124], 231), onDark),
  // For people who cannot tell blue from green, or yellow from white: cyan is good, and yellow is dark.
  tritanopia: shaded(accents([44, 178, 203, 80, 211, 124], 231), onDark),
};

const poor: Readonly<Record<Coloured, Palette>> = {
  dark: paletteWith(accents([2, 3, 1, 6, 5, 1], 7)),
  // Yellow and cyan are unreadable on white.
  light: paletteWith({
    ...accents([2, 5, 1, 5, 5, 1], 7),
    key: bold,
    marked: { underline: true },
    one: {},
  }),
  'high-contrast': paletteWith({
    ...accents([2, 3, 7, 6, 5, 1], 7),
    bad: { fg: 7, bold: true, underline: true },
  }),
  deuteranopia: paletteWith(accents([6, 7, 3, 6, 5, 1], 7)),
  tritanopia: paletteWith(accents([6, 7, 1, 6, 5, 1], 7)),
};

const mono: Palette = {
  ...plain,
  ok: {},
  warn: { underline: true },
  bad: bold,
  key: bold,
  marked: { bold: true, underline: true },
  flashWarn: { underline: true },
  flashError: { inverse: true, bold: true },
  danger: { inverse: true, bold: true },
  badgeDanger: { inverse: true, bold: true },
  chart2: {},
  chart3: {},
};

const highlighted = (warn: Style, bad: Style): Palette => ({
  ...mono,
  warn,
  bad,
  flashWarn: warn,
  flashError: bad,
  danger: bad,
  badgeDanger: bad,
});

/**
 * For an unknown background. No colour has a contrast of 4.5 on both dark and light, so text uses the terminal's own
 * foreground, and anything coloured sets its background too.
 */
const neutral = {
  rich: {
    ...highlighted({ fg: 16, bg: 221 }, { fg: 231, bg: 124, bold: true }),
    border: { fg: 244 },
    cursorRow: rich.dark.cursorRow,
    buttonFocused: rich.dark.buttonFocused,
  },
  poor: highlighted({ fg: 0, bg: 3 }, { fg: 7, bg: 1, bold: true }),
};

/** Each theme as it looks with 256 colours. */
export const palettes: Readonly<Record<ThemeName, Palette>> = { ...rich, mono };
