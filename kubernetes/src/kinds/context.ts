/** The context that all controllers share: clients, watch caches, logging and events. */
import type { Logger } from '@keelson/shared/logging'
import type { ApiServer, KubeObject, ObjectEvent, ObjectKind } from '../api-server/index.ts'
import type { Cluster } from '../cluster/index.ts'
import type { Controller } from '../controllers/index.ts'
import type { Mirror } from '../mirror/index.ts'

/** Access to Kubernetes and the coordinator. */
export interface ControllerContext {
  readonly api: ApiServer
  readonly cluster: Cluster
  /**
   * Objects of a kind; they are watched once, however many ask. `pick` keeps of each what the first
   * who asks needs.
   */
  objects<T extends KubeObject>(kind: ObjectKind, pick?: (object: T) => T): Mirror<T>
  readonly log: Logger
  /** Lets more controllers work; what it returns ends them. */
  run(controllers: readonly Controller[]): () => void
  /** Makes an event; one that cannot be made is not missed. */
  tell(happening: ObjectEvent): void
  /** Epoch milliseconds. */
  now(): number
}
