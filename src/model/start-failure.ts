/** The failure reason for a container that never ran. It is stored in records, so do not reword it. */
export function startFailure(what: 'create' | 'run', why: string): string {
  return `failed to ${what} container: ${why}`;
}
