/**
 * Entry point of the search process. Load it only with `await import()`, so the build emits a separate file that Node
 * can run.
 */
export const searchProgram = import.meta.filename;

if (import.meta.main) {
  const { searchMain } = await import('./search-main.ts');
  await searchMain();
}
