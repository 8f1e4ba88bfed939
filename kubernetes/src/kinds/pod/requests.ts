/** Computes the resource requests of pods as kube-scheduler does. */

import { type KubeObject, quantityOrZero } from '../../api-server/index.ts'
import { vmOfPod } from '../../cluster/index.ts'
import type { Pod } from '../persistent-volume/index.ts'

/** The requests of a pod, or of all pods on a node. */
export interface PodRequests {
  readonly cpuMillis: number
  readonly memoryBytes: number
}

/** A pod, as far as it takes capacity on its node. */
export interface PlacedPod extends KubeObject {
  readonly node: string | undefined
  /** The Keelson name of the pod's VM; undefined if it runs none. */
  readonly machine: string | undefined
  readonly use: PodRequests
  /** Its claims' entries in `spec.volumes`, if it has several and has not ended. */
  readonly claims?: Pod['spec']['volumes']
}

interface Container {
  readonly resources?: { readonly requests?: Requests }
  readonly restartPolicy?: string
}
type Requests = Readonly<Record<string, string>>

/** A pod as the API server returns it. */
export interface FullPod extends KubeObject {
  readonly spec: {
    readonly nodeName?: string
    readonly volumes?: Pod['spec']['volumes']
    readonly containers: readonly Container[]
    readonly initContainers?: readonly Container[]
    readonly overhead?: Requests
    readonly resources?: { readonly requests?: Requests }
  }
  readonly status?: { readonly phase?: string }
}

/** Keeps of a pod what counts here: there may be a hundred thousand of them. */
export function placedPod({ metadata, spec, status }: FullPod): PlacedPod {
  const { name, namespace, resourceVersion } = metadata
  const isOver = ['Failed', 'Succeeded'].includes(status?.phase ?? '')
  const claims = spec.volumes?.flatMap(({ ephemeral, name: volume, persistentVolumeClaim }) => {
    if (ephemeral) return { name: volume, ephemeral: {} }
    return persistentVolumeClaim ? { name: volume, persistentVolumeClaim } : []
  })

  return {
    ...(claims && claims.length > 1 && !isOver && { claims }),
    metadata: {
      name,
      ...(namespace && { namespace }),
      ...(resourceVersion && { resourceVersion }),
    },
    node: isOver ? undefined : spec.nodeName,
    machine: vmOfPod(metadata),
    use: {
      cpuMillis: Math.ceil(requested(spec, 'cpu') * 1_000),
      memoryBytes: Math.ceil(requested(spec, 'memory')),
    },
  }
}

/**
 * Containers that go on count together; those that run before them one at a time, each beside the
 * ones before it that go on. What the pod asks for as a whole counts instead.
 */
function requested(
  { containers, initContainers = [], overhead, resources }: FullPod['spec'],
  what: string,
) {
  const of = ({ resources: own }: Container) => quantityOrZero(own?.requests?.[what])
  let lasting = 0
  let most = 0
  for (const one of initContainers) {
    if (one.restartPolicy === 'Always') lasting += of(one)

    most = Math.max(most, lasting + (one.restartPolicy === 'Always' ? 0 : of(one)))
  }

  const together = containers.reduce((sum, one) => sum + of(one), lasting)
  const whole = resources?.requests?.[what]
  return (
    (whole ? quantityOrZero(whole) : Math.max(most, together)) + quantityOrZero(overhead?.[what])
  )
}

/** Reporting granularity: every change in a node's capacity is work for the coordinator. */
export const STEPS: PodRequests = { cpuMillis: 100, memoryBytes: 64 * 2 ** 20 }

/** All of them together, in whole steps; undefined for no pods. */
export function sumPodRequests(uses: Iterable<PodRequests>): PodRequests | undefined {
  const all = [...uses]
  if (all.length === 0) return undefined

  const sum = (key: keyof PodRequests) =>
    Math.ceil(all.reduce((total, use) => total + use[key], 0) / STEPS[key]) * STEPS[key]

  return { cpuMillis: sum('cpuMillis'), memoryBytes: sum('memoryBytes') }
}
