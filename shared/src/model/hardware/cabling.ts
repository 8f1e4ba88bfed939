/** Identifies the switches at the other end of a node's cables, from their LLDP announcements. */
import type { LinkNeighbour } from '../../gen/model/index.ts'

/** The name of a neighbour's switch, or else its ID. */
export function switchNameOf(neighbour: LinkNeighbour | undefined): string | undefined {
  return neighbour?.systemName ?? neighbour?.chassisId
}

/** The switch at which all of several links end. Undefined if any ends elsewhere or is unknown. */
export function commonSwitch(
  neighbours: readonly (LinkNeighbour | undefined)[],
): string | undefined {
  const [first, ...others] = neighbours.map(switchNameOf)
  return others.length > 0 && others.every((name) => name === first) ? first : undefined
}
