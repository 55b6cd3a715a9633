/**
 * The program that reads the digests of many files. It runs only where it is loaded with `await import()`: the build then
 * makes it a file of its own, which Node can start.
 */
export const digestProgram = import.meta.filename;

if (import.meta.main) {
  const { digestMain } = await import('./digest-main.ts');
  await digestMain(process.argv[2] ?? '');
}
