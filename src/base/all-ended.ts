/** Like `Promise.all`, but rejects only after all promises have settled, so no work continues after the error. */
export async function allEnded<const Work extends readonly unknown[]>(
  work: Work,
): Promise<{ -readonly [Place in keyof Work]: Awaited<Work[Place]> }> {
  await Promise.allSettled(work);
  return await Promise.all(work);
}
