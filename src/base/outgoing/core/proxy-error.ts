/** The proxy has failed, and not the peer behind it. Viewers may read its message. */
export class ProxyError extends Error {}
