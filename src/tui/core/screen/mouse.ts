/** Parses terminal mouse reports: `CSI < button ; column ; row M`, or `m` for a release. */
export interface Mouse {
  readonly kind: 'press' | 'drag' | 'release' | 'wheelUp' | 'wheelDown';
  /** The top left corner is 0,0. */
  readonly x: number;
  readonly y: number;
}

const kinds: Readonly<Record<string, Mouse['kind']>> = {
  '0M': 'press',
  '32M': 'drag',
  '0m': 'release',
  '64M': 'wheelUp',
  '65M': 'wheelDown',
};

/** Undefined for reports that are not used: other buttons, and buttons with Shift, Alt or Ctrl. */
export function mouseOf(parameters: string, final: string): Mouse | undefined {
  const [, button = '', column, row] = /^<(\d{1,3});(\d{1,5});(\d{1,5})$/.exec(parameters) ?? [];
  const kind = kinds[button + final];
  const [x, y] = [Number(column) - 1, Number(row) - 1];
  return kind === undefined || x < 0 || y < 0 ? undefined : { kind, x, y };
}
