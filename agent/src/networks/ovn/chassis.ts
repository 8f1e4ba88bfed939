/**
 * Derives the node's OVN chassis name, which suffixes its Open vSwitch settings. It differs from
 * the node name, which another OVN instance on the node may use.
 */

/**
 * A node's OVN chassis name, also the suffix of its Open vSwitch settings. Another OVN instance on
 * the node may use the plain hostname, and would apply settings with that suffix.
 */
export function chassisOf(node: string): string {
  return `${node}-keelson`
}
