/** Translates the Keelson nodes of a VM to Kubernetes nodes. */
import { ConditionStatus, type VirtualMachine, VirtualMachinePhase } from '@keelson/shared/api'
import type { ControllerContext } from '../context.ts'
import { NODES, watchNodeMapping } from '../node/index.ts'
import { HOSTNAME_LABEL } from './foreign-migration.ts'
import { assignmentLabel } from './names.ts'
import type { KubeVirtVmi } from './objects.ts'

/** A node that a VM is to go to. */
export interface MigrationTarget {
  readonly node: string
  /** What its label `kubernetes.io/hostname` says. */
  readonly hostname: string
}

/** Where VMs may run. */
export interface VmNodeMapping {
  readonly listed: Promise<void>
  hostOf(node: string): string
  /** The Keelson node with this label `kubernetes.io/hostname`. */
  hostNamed(hostname: string): string
  /**
   * The nodes where a VM may run, its own first. Empty if it is unplaced, or stopped to restart
   * elsewhere.
   */
  of(vm: VirtualMachine): readonly string[]
  /** Keeps the assignment label on a VM's node and migration target only; without `vm`, on none. */
  label(name: string, vm?: VirtualMachine): Promise<void>
  /** Whether it is to be stopped, and to start elsewhere. */
  mustStop(vm: VirtualMachine): boolean
  /** Where it is to be migrated; undefined if it is not. */
  target(vm: VirtualMachine): MigrationTarget | undefined
  /** Why none of them can run it; undefined if they can, and if it has no place. */
  problem(vm: VirtualMachine): string | undefined
}

/** Watches the mapping between Kubernetes and Keelson nodes. */
export function watchVmNodeMapping(world: ControllerContext): VmNodeMapping {
  const { all, hostOf, listed } = watchNodeMapping(world)
  const nodesOf = (host: string) => [...all().keys()].filter((node) => hostOf(node) === host)
  return {
    hostOf,
    hostNamed(hostname) {
      const node = [...all().values()].find(
        ({ metadata }) => metadata.labels?.[HOSTNAME_LABEL] === hostname,
      )

      return hostOf(node?.metadata.name ?? hostname)
    },
    listed,
    mustStop,
    of(vm) {
      const { node, phase, standbyNode, targetNode } = vm.status!
      if (node === '' || mustStop(vm)) return []

      // Only the coordinator knows when the guest on an unreachable node has stopped.
      const standby = phase === VirtualMachinePhase.VIRTUAL_MACHINE_PHASE_UNKNOWN ? '' : standbyNode
      return [...new Set([node, targetNode, standby])].flatMap((host) =>
        host === '' ? [] : nodesOf(host),
      )
    },
    async label(name, vm) {
      const label = assignmentLabel(name)
      const hosts = [vm?.status?.node, vm?.status?.targetNode]
      for (const [node, { metadata }] of all()) {
        const value = hosts.includes(hostOf(node)) ? '' : null
        if ((metadata.labels?.[label] ?? null) !== value) {
          await world.api.patch(NODES, node, { metadata: { labels: { [label]: value } } })
        }
      }
    },
    target(vm) {
      const { targetNode } = vm.status!
      const [node] = targetNode && !mustStop(vm) ? nodesOf(targetNode) : []
      if (node === undefined) return undefined

      const { labels } = all().get(node)!.metadata
      return { node, hostname: labels?.[HOSTNAME_LABEL] ?? node }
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

/** Whether a running VM is allowed on a node, by its name or by the assignment label. */
export function affinityAdmits({ spec }: KubeVirtVmi, node: string): boolean {
  const rule = spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution
  const terms = rule?.nodeSelectorTerms ?? []
  return (
    terms.length === 0 ||
    terms.some(({ matchFields = [] }) => matchFields.every(({ values }) => values?.includes(node)))
  )
}
