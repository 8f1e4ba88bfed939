/** The interface through which the inventory section builders read Talos responses. */
import type { ResourceName, TalosResponses } from './client.ts'
import type { TalosResource } from './connection.ts'

/** What a section is made from. */
export interface TalosView {
  readonly answers: TalosResponses
  /** The resources of a kind; empty, with a gap recorded, if the node does not list them. */
  list(name: ResourceName): readonly TalosResource[]
  /** Notes that `path` of the facts is not known, and why. */
  gap(path: string, reason: string): void
}
