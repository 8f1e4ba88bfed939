/** Converts app objects and their Services to API messages. */
import { App, AppPhase, ConditionStatus } from '@keelson/shared/api'
import type { App as ManagedApp } from '@keelson/shared/apps'
import { endpointOf, shorten } from '@keelson/shared/model'
import type { KubeObject } from '../api-server/index.ts'
import { tenantOf } from '../cluster/index.ts'
import type { AppObject } from '../kinds/index.ts'

/** An app's Kubernetes object, with its status. */
export type AppResource = AppObject & {
  readonly spec?: Readonly<Record<string, unknown>>
  readonly status?: {
    readonly version?: string
    readonly storage?: string
    readonly lastBackup?: string
    readonly archive?: string
    readonly recoverableSince?: string
    readonly secrets?: readonly string[]
    readonly services?: readonly string[]
    readonly objects?: readonly { readonly kind: string; readonly name: string }[]
  }
}

/** A Service, as far as it says where it answers. */
export type Service = KubeObject & {
  readonly spec?: {
    readonly ports?: readonly { readonly port: number }[]
    readonly externalIPs?: readonly string[]
  }
  readonly status?: {
    readonly loadBalancer?: {
      readonly ingress?: readonly { readonly ip?: string; readonly hostname?: string }[]
    }
  }
}

/** Longest text of a condition in a list; the whole stands in the app. */
const SHOWN_CHARACTERS = 500
const PERSON_NEEDED: readonly (string | undefined)[] = [
  'OperatorMissing',
  'Refused',
  'QuotaExceeded',
  'ClaimPending',
  'PodRefused',
  'CrashLoop',
  'ImageUnavailable',
]

/** How far an app is, by its condition Ready. */
export function appPhase({ metadata, status }: AppResource): AppPhase {
  if (metadata.deletionTimestamp) return AppPhase.APP_PHASE_DELETING

  const ready = status?.conditions?.find(({ type }) => type === 'Ready')
  if ((status?.observedGeneration ?? Infinity) < (metadata.generation ?? 0)) {
    return AppPhase.APP_PHASE_PROGRESSING
  }

  if (ready?.status === 'True') return AppPhase.APP_PHASE_READY
  if (PERSON_NEEDED.includes(ready?.reason)) return AppPhase.APP_PHASE_BLOCKED
  return AppPhase.APP_PHASE_PROGRESSING
}

/** An app as lists show it. */
export function presentAppSummary(
  { kind, testStatus }: Pick<ManagedApp, 'kind' | 'testStatus'>,
  order: AppResource,
): App {
  const { metadata, status = {} } = order
  const { creationTimestamp, deletionTimestamp, name, namespace = '', uid = '' } = metadata
  const tenant = tenantOf(namespace)
  return App.fromPartial({
    meta: {
      name,
      uid,
      labels: { ...metadata.labels },
      ...(tenant !== '' && { tenant }),
      generation: BigInt(metadata.generation ?? 0),
      resourceVersion: BigInt(metadata.resourceVersion ?? 0),
      createdAt: timeOf(creationTimestamp) ?? new Date(0),
      deletionRequestedAt: timeOf(deletionTimestamp),
      kubernetes: { kind, name, namespace, uid },
    },
    status: {
      phase: appPhase(order),
      conditions: (status.conditions ?? []).map((one) => ({
        type: one.type,
        reason: one.reason ?? '',
        status: STATUSES[one.status],
        message: shorten(one.message ?? '', SHOWN_CHARACTERS),
        lastTransitionAt: timeOf(one.lastTransitionTime) ?? new Date(0),
      })),
      version: status.version ?? '',
      storage: status.storage ?? '',
      lastBackupAt: timeOf(status.lastBackup),
      archive: status.archive,
      recoverableSince: timeOf(status.recoverableSince),
      endpoints: (status.services ?? []).map((service) => hostOf(service, namespace)),
      testStatus: testStatus || undefined,
      secrets: [...(status.secrets ?? [])],
    },
  })
}

/** An app with everything but its spec, which may contain passwords. */
export function presentAppDetails(
  kind: ManagedApp,
  order: AppResource,
  services: readonly Service[],
): App {
  const app = presentAppSummary(kind, order)
  const { namespace = '' } = order.metadata
  const { conditions = [], objects = [] } = order.status ?? {}
  return {
    ...app,
    status: {
      ...app.status!,
      conditions: app.status!.conditions.map((one, index) => ({
        ...one,
        message: conditions[index]?.message ?? '',
      })),
      endpoints: services.flatMap(serviceEndpoints),
      objects: objects.map(({ kind, name }) => ({ kind, name, namespace, uid: '' })),
    },
  }
}

/** Where a Service answers, inside the cluster and outside. */
export function serviceEndpoints({ metadata, spec, status }: Service): readonly string[] {
  const outside = (status?.loadBalancer?.ingress ?? []).map(({ hostname, ip }) => ip ?? hostname)
  const hosts = [
    hostOf(metadata.name, metadata.namespace ?? ''),
    ...[...outside, ...(spec?.externalIPs ?? [])].filter((host) => host !== undefined),
  ]

  return [...new Set(hosts)].flatMap((host) =>
    (spec?.ports ?? []).map(({ port }) => endpointOf(host, port)),
  )
}

const hostOf = (service: string, namespace: string) => `${service}.${namespace}.svc`

const STATUSES = {
  True: ConditionStatus.CONDITION_STATUS_TRUE,
  False: ConditionStatus.CONDITION_STATUS_FALSE,
  Unknown: ConditionStatus.CONDITION_STATUS_UNKNOWN,
} as const

function timeOf(text: string | undefined): Date | undefined {
  const time = Date.parse(text ?? '')
  return Number.isNaN(time) ? undefined : new Date(time)
}
