/** A failure of the proxy itself, as opposed to the destination. The message is safe to show to viewers. */
export class ProxyError extends Error {}
