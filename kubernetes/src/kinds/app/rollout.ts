/**
 * Checks whether the latest change to a managed app's Kubernetes object has finished rolling out.
 */
import { WAIT_FOR } from '@keelson/shared/apps'
import type { KubeObject } from '../../api-server/index.ts'

/** A condition of any object. */
export interface ObjectCondition {
  readonly type: string
  readonly status: string
  readonly reason?: string
  readonly message?: string
}

/** An object with the status fields that show its progress. */
export interface ObjectWithStatus extends KubeObject {
  readonly status?: {
    readonly observedGeneration?: number
    readonly conditions?: readonly ObjectCondition[]
    readonly replicas?: number
    readonly updatedReplicas?: number
    readonly availableReplicas?: number
    readonly succeeded?: number
  }
}

/** Whether an object runs a number of identical pods. */
export function isWorkload({ apiVersion, kind }: KubeObject): boolean {
  return apiVersion === 'apps/v1' && (kind === 'Deployment' || kind === 'StatefulSet')
}

/** What is left to do until `actual` is as `desired`; undefined if nothing is. */
export function pendingChange(
  desired: KubeObject,
  actual: KubeObject | undefined,
): string | undefined {
  const title = `${desired.kind} ${desired.metadata.name}`
  if (!actual) return `${title} is being created`

  const { metadata, status = {} } = actual as ObjectWithStatus
  if (metadata.deletionTimestamp) return `${title} is being replaced`

  const { generation = 0 } = metadata

  // Some operators advance observedGeneration only on success, so their message comes first.
  const type = desired.metadata.annotations?.[WAIT_FOR]
  if (type !== undefined) {
    const condition = status.conditions?.find((one) => one.type === type)
    // Strimzi replaces Ready with a condition NotReady.
    const cause = condition ?? status.conditions?.find((one) => one.type === `Not${type}`)
    if (condition?.status !== 'True') {
      return `${title} is not ready${cause?.message ? `: ${cause.message}` : ''}`
    }
  }

  if ((status.observedGeneration ?? generation) < generation) return `${title} is being updated`
  if (desired.kind === 'Job' && !status.succeeded) return `${title} has not completed`
  if (!isWorkload(desired)) return undefined

  const { availableReplicas = 0, replicas = 0, updatedReplicas = 0 } = status
  const spec = desired.spec as { readonly replicas?: number } | undefined
  const wanted = spec?.replicas ?? Math.max(replicas, 1)
  if (updatedReplicas < wanted) return `${title} has updated ${updatedReplicas} of ${wanted} pods`
  if (replicas > wanted) return `${title} still runs old pods`

  if (availableReplicas < wanted) {
    return `${title} has ${availableReplicas} of ${wanted} pods available`
  }

  return undefined
}
