/** Compares the output of `countRowsScript` before and after an upgrade. */

function parseCounts(output: string): Map<string, number> {
  const lines = output.split('\n').filter((line) => line !== '');
  return new Map(
    lines.map((line) => {
      const space = line.indexOf(' ');
      return [line.slice(space + 2, -1), Number(line.slice(0, space))];
    }),
  );
}

const rowsText = (rows: number | undefined): string =>
  rows === undefined ? 'no such table' : `${rows} ${rows === 1 ? 'row' : 'rows'}`;

/** Returns the totals, or the first difference. */
export function compareRowCounts(
  oldOutput: string,
  newOutput: string,
): { readonly tables: number; readonly rows: number } | string {
  const [before, after] = [parseCounts(oldOutput), parseCounts(newOutput)];
  // Every database has a table of large objects.
  if (before.size === 0) return 'the old server reported no tables';

  for (const name of new Set([...before.keys(), ...after.keys()]))
    if (before.get(name) !== after.get(name))
      return `${name} has ${rowsText(before.get(name))} before the upgrade, but ${rowsText(after.get(name))} after it`;

  const counts = [...before].filter(([name]) => !name.endsWith('.pg_largeobject_metadata'));
  return { tables: counts.length, rows: counts.reduce((sum, [, rows]) => sum + rows, 0) };
}
