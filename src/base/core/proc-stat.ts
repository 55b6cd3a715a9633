/** Reads fields of Linux's /proc/PID/stat, as described in proc(5). */

/** The numbers of the fields in proc(5). */
const places = { state: 3, parent: 4, session: 6, startTime: 22 } as const;

/**
 * Returns one field, or '' if it is missing. The process name may contain spaces and parentheses, so later fields are
 * counted from its end.
 */
export function statField(stat: string, field: keyof typeof places): string {
  const afterName = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return afterName[places[field] - 3] ?? '';
}
