/**
 * Builds the error text by which the coordinator recognizes that a replica copy between nodes
 * failed because its source is in use.
 */

/** Begins the error of a source whose volume is open. The coordinator skips such a planned move. */
export function sourceInUseMessage(node: string): string {
  return `the volume is in use on ${node}`
}
