/**
 * Sends one message at a time, queuing only the newest of each kind. If a send fails, the queued messages are dropped.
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
