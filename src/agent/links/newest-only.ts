/**
 * Sends texts of which only the newest of each kind counts. While one is on its way, the next waits, and a later one
 * replaces it. What a connection does not take is lost with it.
 */
export function newestOnly(send: (text: string) => Promise<void>): (text: string, kind?: string) => void {
  const next = new Map<string, string>();
  let isSending = false;

  async function drain(): Promise<void> {
    isSending = true;
    try {
      for (const [kind, text] of next) {
        next.delete(kind);
        await send(text);
      }
    } catch {
      next.clear();
    } finally {
      isSending = false;
    }
  }

  return (text, kind = '') => {
    next.set(kind, text);
    if (!isSending) void drain();
  };
}
