/** Translates the Keelson nodes of a VM to Kubernetes nodes. */
import { ConditionStatus, type VirtualMachine } from '@keelson/shared/api'
import { nodesIn } from '../node/index.ts'
import type { World } from '../world.ts'
import { HOSTNAME } from './foreign-migration.ts'
import type { Instance } from './objects.ts'

/** A node that a VM is to go to. */
export interface Target {
  readonly node: string
  /** What its label `kubernetes.io/hostname` says. */
  readonly hostname: string
}

/** Where VMs may run. */
export interface Places {
  readonly listed: Promise<void>
  hostOf(node: string): string
  /** The Keelson node with this label `kubernetes.io/hostname`. */
  hostNamed(hostname: string): string
  /**
   * The nodes where a VM may run, its own first. Empty if it is unplaced, or stopped to restart
   * elsewhere.
   */
  of(machine: VirtualMachine): readonly string[]
  /** Whether it is to be stopped, and to start elsewhere. */
  mustStop(machine: VirtualMachine): boolean
  /** Where it is to be migrated; undefined if it is not. */
  target(machine: VirtualMachine): Target | undefined
  /** Why none of them can run it; undefined if they can, and if it has no place. */
  problem(machine: VirtualMachine): string | undefined
}

/** Watches the mapping between Kubernetes and Keelson nodes. */
export function placesIn(world: World): Places {
  const { all, hostOf, listed } = nodesIn(world)
  const nodesOf = (host: string) => [...all().keys()].filter((node) => hostOf(node) === host)
  return {
    hostOf,
    hostNamed(hostname) {
      const node = [...all().values()].find(
        ({ metadata }) => metadata.labels?.[HOSTNAME] === hostname,
      )
      return hostOf(node?.metadata.name ?? hostname)
    },
    listed,
    mustStop,
    of(machine) {
      const { node, standbyNode, targetNode } = machine.status!
      if (node === '' || mustStop(machine)) return []
      return [...new Set([node, targetNode, standbyNode])].flatMap((host) =>
        host === '' ? [] : nodesOf(host),
      )
    },
    target(machine) {
      const { targetNode } = machine.status!
      const [node] = targetNode && !mustStop(machine) ? nodesOf(targetNode) : []
      if (node === undefined) return undefined
      const { labels } = all().get(node)!.metadata
      return { node, hostname: labels?.[HOSTNAME] ?? node }
    },
    problem({ status }) {
      const { node } = status!
      if (node === '' || nodesOf(node).length > 0) return undefined
      return `the VM is placed on ${node}, which is not a node of this Kubernetes cluster`
    },
  }
}

function mustStop({ status }: VirtualMachine): boolean {
  const { conditions, targetNode } = status!
  const live = conditions.find(({ type }) => type === 'LiveMigratable')
  return targetNode !== '' && live?.status === ConditionStatus.CONDITION_STATUS_FALSE
}

/** Whether a running VM is allowed on a node: its affinity is what it was started with. */
export function admits({ spec }: Instance, node: string): boolean {
  const rule = spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution
  const terms = rule?.nodeSelectorTerms ?? []
  return (
    terms.length === 0 ||
    terms.some(({ matchFields = [] }) => matchFields.every(({ values }) => values?.includes(node)))
  )
}
