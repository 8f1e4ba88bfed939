/**
 * Name of a host in OVN. Settings in Open vSwitch end in it: another OVN on the same host may be
 * called like the host itself, and would obey ours.
 */
export function chassisOf(node: string): string {
  return `${node}-keelson`
}
