/** What both ends of a replica transfer must agree on. */

/** Begins the error of a source whose volume is open. The coordinator skips such a planned move. */
export function sourceInUseMessage(node: string): string {
  return `the volume is in use on ${node}`
}
