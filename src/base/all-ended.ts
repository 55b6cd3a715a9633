/** As `Promise.all`, but a failure is thrown only when the rest has ended too. So no work goes on behind the error. */
export async function allEnded<const Work extends readonly unknown[]>(
  work: Work,
): Promise<{ -readonly [Place in keyof Work]: Awaited<Work[Place]> }> {
  await Promise.allSettled(work);
  return await Promise.all(work);
}
