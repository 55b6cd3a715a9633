/**
 * The entry point of the digest child process. Load it only with `await import()`, so the build emits a separate file
 * that Node can run.
 */
export const digestProgram = import.meta.filename;

if (import.meta.main) {
  const { digestMain } = await import('./digest-main.ts');
  await digestMain(process.argv[2] ?? '');
}
