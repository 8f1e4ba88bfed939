/** Network partitions between the nodes of a lab. */
import type { Lab } from '../index.ts'

/** Cuts the links between a node and all others. */
export function isolate(lab: Lab, node: string): void {
  for (const { name } of lab.hosts) {
    if (name !== node) lab.cut(node, name)
  }
}

/** Restores the links between a node and all others. */
export function rejoin(lab: Lab, node: string): void {
  for (const { name } of lab.hosts) {
    if (name !== node) lab.heal(node, name)
  }
}
