/**
 * The types through which handlers reach the commit pipeline, sessions and controllers of the
 * current term: the time from loading the state to losing the right or ability to write. Between
 * terms, the API answers UNAVAILABLE.
 */
import type { CallContext } from '@keelson/shared/grpc'
import type { Clock } from '@keelson/shared/runtime'
import type { Controllers } from '../controllers/index.ts'
import type { Admission } from '../kinds/index.ts'
import type { Archiver } from '../nodes/archive/index.ts'
import type { Dispatcher } from '../nodes/dispatch/index.ts'
import type { PowerControl } from '../nodes/power/index.ts'
import type { StateView } from '../state/index.ts'
import type { Pipeline } from '../store/commit/index.ts'
import type { Store } from '../store/index.ts'
import type { AuditLog } from '../telemetry/audit/index.ts'
import type { LayerFailure, TroubledApp } from '../telemetry/findings/index.ts'
import type { LayerConnections } from './kubernetes-client/index.ts'

/** Everything of one term. */
export interface Term {
  readonly clock: Clock
  readonly store: Store
  readonly pipeline: Pipeline
  readonly dispatcher: Dispatcher
  /** Who answers for Kubernetes. */
  readonly layers: LayerConnections
  readonly power: PowerControl
  readonly controllers: Controllers
  readonly admission: Admission
  /** Absent on a standby. */
  readonly archive?: Pick<Archiver, 'settled' | 'status'>
  /** Absent on a standby. */
  readonly audit?: AuditLog
  /** Requests that the rate limit has delayed or refused, by tenant. Absent on a standby. */
  readonly rateLimited?: Map<string, number>
  /** By ID, as `apps/monitor.ts` last saw them. Absent on a standby. */
  readonly troubledApps?: Map<string, TroubledApp>
  /** By controller, as the Kubernetes layer last reported them. Absent on a standby. */
  readonly layerFailures?: Map<string, LayerFailure>
  /** Whether a monitoring system reads the metrics. Absent on a standby. */
  readonly isScraped?: (() => boolean) | undefined
  /** When it began to serve. */
  readonly servingSince: number
  /** Whether it is only what was last known of a cluster that this coordinator does not lead. */
  readonly isRecalled?: true
  /** The whole state, if the pipeline shows only the part of it that a tenant sees. */
  readonly whole?: StateView
}

/**
 * Finds the present term; raises UNAVAILABLE (or RESOURCE_EXHAUSTED, disk full) between terms. Who
 * only reads gives its context: a caller may ask for what was last known instead.
 */
export type CurrentTerm = (context?: CallContext) => Term

/** A call that shares the main thread with other tenants; see `audit/scheduler.ts`. */
export interface ScheduledContext extends CallContext {
  /** To be awaited before each further piece of work. Absent if the caller is not limited. */
  readonly takeTurn?: (() => Promise<void>) | undefined
}
