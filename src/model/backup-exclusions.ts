/** Backup exclusions are stored as restic patterns in which only `*` and `**` are wildcards. */

/** Escapes restic's other special characters. Existing escapes are kept, so a stored pattern can be submitted again. */
export const escapeExclusion = (path: string): string =>
  path.replace(/\\[[\]?*\\]|[[?\\]/g, (match) => (match.length === 1 ? `\\${match}` : match));

/**
 * Release 0.4.0 stored exclusions unescaped, so `/[id]` matched `/i` and `/d` but not itself. Such patterns are ignored,
 * because escaping them would omit files that have been backed up until now.
 */
export const splitExclusions = (stored: readonly string[] = []): { applied?: string[]; ignored?: string[] } =>
  Object.groupBy(stored, (pattern) => (escapeExclusion(pattern) === pattern ? 'applied' : 'ignored'));
