/**
 * The program that searches. It runs only where it is loaded with `await import()`: the build then makes it a file of
 * its own, which Node can start.
 */
export const searchProgram = import.meta.filename;

if (import.meta.main) {
  const { searchMain } = await import('./search-main.ts');
  await searchMain();
}
