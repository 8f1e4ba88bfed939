/**
 * Sums what a namespace's pods use. Kubernetes can miss a pod that it admits while it recounts a
 * ResourceQuota, and that part of the quota must not be given to a VM or another namespace.
 */
import type { KubeObject } from '../../api-server/index.ts'
import { sumAmounts } from './allowance.ts'
import type { Amounts } from './amounts.ts'

interface Container {
  readonly restartPolicy?: string
  readonly resources?: { readonly limits?: Amounts }
}

/** A pod, as far as a quota counts it. */
export interface CountedPod extends KubeObject {
  readonly spec: {
    readonly containers: readonly Container[]
    readonly initContainers?: readonly Container[]
  }
  readonly status?: { readonly phase?: string }
}

/** CPUs, memory and devices are billed, so they are reported even without a limit. */
const BILLED = /^(limits\.(cpu|memory)$|requests\..*\/)/

/** Never more than Kubernetes counts, which includes terminating pods and all init containers. */
export function sumPodUsage(pods: readonly CountedPod[], hard: Amounts): Amounts {
  const active = pods.filter(
    ({ metadata, status }) =>
      !metadata.deletionTimestamp && status?.phase !== 'Succeeded' && status?.phase !== 'Failed',
  )

  const containers = active.flatMap(({ spec }) => [
    ...spec.containers,
    ...(spec.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === 'Always'),
  ])

  const used = { ...sumAmounts(containers.map(limitsOf)), pods: active.length }
  return Object.fromEntries(
    Object.entries(used).filter(([name]) => name in hard || BILLED.test(name)),
  )
}

function limitsOf({ resources }: Container): Amounts {
  const limits = Object.entries(resources?.limits ?? {})
  return Object.fromEntries(
    limits.map(([name, amount]) => [
      `${name.includes('/') ? 'requests' : 'limits'}.${name}`,
      amount,
    ]),
  )
}
