/** Controllers that create missing tenant records and record tenant usage. */
import type { PortReading } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import {
  type Admission,
  dueTrafficSamples,
  meteredTenants,
  missingTenants,
  type NodePresence,
} from '../kinds/index.ts'
import type { Pipeline } from '../store/commit/index.ts'
import { type IsolationDeps, submitInBatches } from './isolation.ts'

/** What the controller needs. */
export interface TenantDeps extends IsolationDeps {
  readonly pipeline: Pipeline
  readonly admission: Admission
}

const ACTOR = 'controller/tenants'
/** Tenants in one transaction: each is a record and an event, or two months of use. */
const TENANTS_PER_COMMAND = 40

/** Creates the missing records of the root tenant and of resource owners; true if it did. */
export async function createMissingTenants(deps: TenantDeps): Promise<boolean> {
  const { admission, pipeline } = deps
  const missing = missingTenants(pipeline.state).map((name) => ({ name, uid: admission.uuid() }))
  return submitInBatches(deps, missing, {
    size: TENANTS_PER_COMMAND,
    subjectOf: ({ name }) => `tenant/${name}`,
    commandOf: (tenants) => admission.plain('MakeTenants', ACTOR, { tenants }),
  })
}

/** Only an earlier release can have stored an owner without a record, so once a term is enough. */
export function createTenantRecordController(deps: TenantDeps): () => Promise<void> {
  let isDone = false

  return async () => {
    if (!isDone) isDone = await createMissingTenants(deps)
  }
}

/** Counts what every tenant has used since the last time. */
export async function recordTenantUsage(deps: TenantDeps, signal: AbortSignal): Promise<void> {
  const { admission, pipeline } = deps
  const using = meteredTenants(pipeline.state)
  await submitInBatches(deps, using, {
    size: TENANTS_PER_COMMAND,
    signal,
    subjectOf: (name) => `tenant/${name}`,
    commandOf: (tenants) => admission.plain('RecordTenantUsage', ACTOR, { tenants }),
  })
}

interface TrafficDeps extends TenantDeps {
  readonly clock: Clock
  readonly presence: (node: string) => NodePresence | undefined
}

/** Counts the traffic that nodes have reported since the last time. */
export async function recordTenantTraffic(deps: TrafficDeps, signal: AbortSignal): Promise<void> {
  const { admission, clock, pipeline, presence } = deps
  const portsOn = (node: string): readonly PortReading[] =>
    presence(node)?.readings?.ports?.ports ?? []

  await submitInBatches(deps, dueTrafficSamples(pipeline.state, portsOn, clock.now()), {
    size: TENANTS_PER_COMMAND,
    signal,
    subjectOf: ({ source }) => (source ? `tenant/${source.meta.tenant}` : 'cluster/info'),
    commandOf: (samples) => admission.plain('RecordTraffic', ACTOR, { samples }),
  })
}
