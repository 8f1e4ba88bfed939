/**
 * Diagnoses why a managed app is not ready, from its PersistentVolumeClaims, pods, events and
 * quota.
 */
import { parseQuantity } from '@keelson/shared/apps'
import type { KubeObject } from '../../api-server/index.ts'
import type { NotReadyCause } from './objects.ts'
import type { ObjectCondition, ObjectWithStatus } from './rollout.ts'

type Amounts = Readonly<Record<string, string>>

interface Exit {
  readonly exitCode: number
  readonly reason?: string
  readonly message?: string
}

interface ContainerStatus {
  readonly name: string
  readonly ready?: boolean
  readonly state?: {
    readonly waiting?: { readonly reason?: string; readonly message?: string }
    readonly terminated?: Exit
  }
  readonly lastState?: { readonly terminated?: Exit }
}

/** The fields of a pod that can reveal a problem. */
export interface Pod extends KubeObject {
  readonly spec?: {
    readonly volumes?: readonly { readonly persistentVolumeClaim?: { claimName: string } }[]
  }
  readonly status?: {
    readonly phase?: string
    readonly podIP?: string
    readonly conditions?: readonly ObjectCondition[]
    readonly initContainerStatuses?: readonly ContainerStatus[]
    readonly containerStatuses?: readonly ContainerStatus[]
  }
}

/** A PersistentVolumeClaim. */
export interface Claim extends KubeObject {
  readonly spec?: { readonly storageClassName?: string }
  readonly status?: { readonly phase?: string }
}

/** An event of type Warning. */
export interface WarningEvent extends KubeObject {
  readonly involvedObject: { readonly uid?: string; readonly kind: string; readonly name: string }
  readonly reason?: string
  readonly message?: string
  readonly lastTimestamp?: string | null
}

/** A ResourceQuota. */
export interface Quota extends KubeObject {
  readonly status?: { readonly hard?: Amounts; readonly used?: Amounts }
}

/** An operator's object that states the resources of each replica. */
export interface ObjectWithResources extends KubeObject {
  readonly spec?: {
    readonly instances?: number
    readonly replicas?: number
    readonly resources?: { readonly limits?: Amounts; readonly requests?: Amounts }
    readonly storage?: { readonly size?: string }
  }
}

/** The state of one app. Warnings and quotas are those of its namespace. */
export interface AppEvidence {
  readonly desired: readonly ObjectWithResources[]
  readonly objects: readonly KubeObject[]
  readonly pods: readonly Pod[]
  readonly claims: readonly Claim[]
  readonly warnings: readonly WarningEvent[]
  readonly quotas: readonly Quota[]
}

const WAITING_REASONS: Readonly<Record<string, string>> = {
  ErrImagePull: 'ImageUnavailable',
  ErrImageNeverPull: 'ImageUnavailable',
  ImagePullBackOff: 'ImageUnavailable',
  InvalidImageName: 'ImageUnavailable',
  CreateContainerConfigError: 'PodPending',
  CreateContainerError: 'PodPending',
}

const LOG_CHARACTERS = 1_200

/** The most basic cause: a pending claim, for example, explains an unschedulable pod. */
export function findNotReadyCause(evidence: AppEvidence): NotReadyCause | undefined {
  const pods = evidence.pods.filter(
    ({ metadata, status }) => !metadata.deletionTimestamp && status?.phase !== 'Succeeded',
  )

  const failed = pods.filter(({ status }) => status?.phase === 'Failed')
  const active = pods.filter((pod) => !failed.includes(pod))
  const replicas = active.filter((pod) => hasClaims(pod, evidence))
  return [
    ...evidence.claims.map((claim) => claimCause(claim, evidence)),
    ...evidence.objects.map((object) => creationCause(object as ObjectWithStatus, evidence)),
    ...replicas.map((pod) => pendingCause(pod, evidence)),
    ...active.flatMap(containerCauses),
    // A failed pod next to running ones is history, such as last week's backup.
    ...(active.length === 0 ? failed.flatMap(containerCauses) : []),
    ...evidence.desired.map((object) => quotaCause(object, replicas.length, evidence)),
    ...active.map((pod) => pendingCause(pod, evidence)),
  ].find((cause) => cause !== undefined)
}

/**
 * Adds the latest warning events of the app's custom resources, which is how some operators report
 * errors. Events from before `since`, when the app was last ready, are left out.
 */
export function withOperatorWarnings(
  cause: NotReadyCause,
  evidence: AppEvidence,
  since: number,
): NotReadyCause {
  const warnings = evidence.objects.flatMap((object) => {
    const event = lastWarning(object, evidence)
    const isRecent = event && Date.parse(event.lastTimestamp ?? '') >= since
    if (!isRecent || !object.apiVersion?.includes('.')) return []
    return `last warning of ${object.kind} ${object.metadata.name}: ${event.message}`
  })

  return { ...cause, message: [cause.message, ...warnings].join('; ') }
}

/** Whether all claims of a pod exist. */
export function hasClaims({ spec }: Pod, { claims }: AppEvidence): boolean {
  const names = (spec?.volumes ?? []).flatMap((one) => one.persistentVolumeClaim?.claimName ?? [])
  return names.every((name) => claims.some(({ metadata }) => metadata.name === name))
}

function lastWarning(
  { metadata }: KubeObject,
  { warnings }: AppEvidence,
): WarningEvent | undefined {
  return warnings
    .filter(({ involvedObject }) => involvedObject.uid === metadata.uid)
    .sort(
      (a, b) => (Date.parse(a.lastTimestamp ?? '') || 0) - (Date.parse(b.lastTimestamp ?? '') || 0),
    )
    .at(-1)
}

function claimCause(claim: Claim, evidence: AppEvidence): NotReadyCause | undefined {
  if (claim.status?.phase !== 'Pending') return undefined

  const cause = claim.spec?.storageClassName
    ? lastWarning(claim, evidence)?.message
    : 'the cluster has no default StorageClass; mark one as the default, or recreate the app with storageClass'
  if (cause === undefined) return undefined
  return { reason: 'ClaimPending', message: `claim ${claim.metadata.name} is pending: ${cause}` }
}

/** A Deployment reports a refused pod in a condition, StatefulSets and Jobs in an event. */
function creationCause(object: ObjectWithStatus, evidence: AppEvidence): NotReadyCause | undefined {
  const condition = object.status?.conditions?.find(({ type }) => type === 'ReplicaFailure')
  const event = lastWarning(object, evidence)
  const hasPodSince = evidence.pods.some(
    ({ metadata }) =>
      metadata.ownerReferences?.some(({ uid }) => uid === object.metadata.uid) &&
      (metadata.creationTimestamp ?? '') > (event?.lastTimestamp ?? ''),
  )

  const isCurrent = event?.reason === 'FailedCreate' && !hasPodSince
  const message = condition?.message ?? (isCurrent ? event.message : undefined)
  if (message === undefined) return undefined
  return { reason: message.includes('exceeded quota') ? 'QuotaExceeded' : 'PodRefused', message }
}

function pendingCause(pod: Pod, evidence: AppEvidence): NotReadyCause | undefined {
  if (pod.status?.phase !== 'Pending') return undefined

  const { name } = pod.metadata
  const { conditions = [] } = pod.status
  const condition = conditions.find(({ reason }) => reason === 'Unschedulable')
  if (condition) {
    return { reason: 'Unschedulable', message: `pod ${name} fits no node: ${condition.message}` }
  }

  const hasSandbox = conditions.some(
    ({ status, type }) => type === 'PodReadyToStartContainers' && status === 'True',
  )

  const event = lastWarning(pod, evidence)
  if (hasSandbox || !event || event.reason === 'FailedScheduling') return undefined
  return { reason: 'PodPending', message: `pod ${name} cannot start: ${event.message}` }
}

function containerCauses({ metadata, status }: Pod): NotReadyCause[] {
  const containers = [
    ...(status?.initContainerStatuses ?? []),
    ...(status?.containerStatuses ?? []),
  ]

  return containers.flatMap(({ lastState, name, state }) => {
    const title = `container ${name} of pod ${metadata.name}`
    const reason = WAITING_REASONS[state?.waiting?.reason ?? '']
    if (reason) return { reason, message: `${title} cannot start: ${state?.waiting?.message}` }

    const isLooping = state?.waiting?.reason === 'CrashLoopBackOff'
    const exit = isLooping ? lastState?.terminated : state?.terminated
    if (!exit || (exit.exitCode === 0 && !isLooping)) return []

    const detail =
      exit.message?.trim().slice(-LOG_CHARACTERS) || `see kubectl logs ${metadata.name} -c ${name}`

    const message =
      exit.reason === 'OOMKilled'
        ? `${title} runs out of memory: raise resources.memory or resourcesPreset`
        : `${title} exits with code ${exit.exitCode}: ${detail}`

    return { reason: 'CrashLoop', message }
  })
}

/** Operators that create pods and claims themselves only log that the quota refused one. */
function quotaCause(
  { spec }: ObjectWithResources,
  pods: number,
  evidence: AppEvidence,
): NotReadyCause | undefined {
  if (!spec?.resources || pods >= (spec.instances ?? spec.replicas ?? 0)) return undefined

  const needs = (['limits', 'requests'] as const).flatMap((side) =>
    Object.entries(spec.resources?.[side] ?? {}).map(([resource, amount]): [string, string] => [
      `${side}.${resource}`,
      amount,
    ]),
  )
  if (spec.storage?.size && evidence.claims.length <= pods) {
    needs.push(['requests.storage', spec.storage.size])
  }

  for (const { metadata, status } of evidence.quotas) {
    for (const [resource, amount] of needs) {
      const limit = status?.hard?.[resource]
      const used = status?.used?.[resource] ?? '0'
      if (
        limit === undefined ||
        parseQuantity(used) + parseQuantity(amount) <= parseQuantity(limit)
      ) {
        continue
      }

      const message = `the next replica needs ${amount} of ${resource}, but ${used} of ${limit} in quota ${metadata.name} is used`
      return { reason: 'QuotaExceeded', message }
    }
  }

  return undefined
}
