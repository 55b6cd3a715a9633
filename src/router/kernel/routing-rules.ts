/**
 * The two routing rules from packaging/network.sh. They block packets to containers unless nftables has marked them, so
 * a flushed firewall fails closed.
 */

/** Whether the output of `ip -4 rule show` includes Skep's routing rules. */
export const hasRoutingRules = (listed: string): boolean =>
  /^90:.* iif lo lookup /m.test(listed) && /^91:.* fwmark 0\/0x1000 blackhole/m.test(listed);

/** Whether the output of `ip monitor rule` reports that one of Skep's rules was deleted. */
export const deletesRoutingRule = (heard: string): boolean => /\bDeleted 9[01]:/.test(heard);
