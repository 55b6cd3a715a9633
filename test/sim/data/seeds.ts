/** The seeds of a random run. `DATA_SEEDS` overrides them with a number or a range. */

export function dataSeeds(defaultRange: string): number[] {
  const range = process.env['DATA_SEEDS'] ?? defaultRange;
  const [first = 1, last = first] = range.split('-').map(Number);
  return Array.from({ length: last - first + 1 }, (_, place) => first + place);
}
