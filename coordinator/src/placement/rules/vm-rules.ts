/** Node filters for VMs, other than affinity and countable resources. */
import {
  type ComputeDemand,
  type ConfidentialMode,
  needsLocalReplica,
  type VirtualMachineDemand,
} from '@keelson/shared/model'
import { addressBitsFor } from '@keelson/shared/node-items'
import { poolId, replicationAddressProblem, replicationProfileOf } from '../../state/index.ts'
import type { FleetView, Rule } from '../view/index.ts'
import type { PlacedAffinitySubject } from './affinity.ts'
import { assignmentsOn, iommuObstacle } from './assignments.ts'
import {
  missingFeatures,
  type NodeCpuInfo,
  nodeCpuInfo,
  whyCpuModelUnsupported,
} from './cpu-models.ts'
import { whyNoHypervisor } from './hypervisor.ts'
import { localAccessRules } from './local-access.ts'
import { linkRule, networkRule } from './networks.ts'
import { nodeRules, selectionRules } from './node-rules.ts'
import { fitNuma } from './numa.ts'

/**
 * The node filters for a VM that depend only on the node's record and inventory, so that their
 * results can be cached. Each check returns null, or the reason for rejecting the node.
 */
export function staticVmRules(
  view: FleetView,
  demand: VirtualMachineDemand,
  isLibvirt: boolean,
): Rule[] {
  const { compute, networkReservations = [], networks, rules } = demand
  return [
    ...selectionRules(view, rules),
    ...nodeRules(view, rules.tolerations),
    {
      name: 'capacity-known',
      check: (node) =>
        view.capacityKnown(node) ? null : 'node has not reported its CPU and memory capacity',
    },
    {
      name: 'hypervisor',
      check: (node) =>
        view.nodes[node]?.spec.witness
          ? 'node is a witness'
          : whyNoHypervisor(view, node, isLibvirt),
    },
    ...cpuRules(view, compute, isLibvirt),
    ...securityFeatureRules(view, compute),
    ...networks.map((network) => networkRule(view, network)),
    ...networkReservations.flatMap((reservation) =>
      reservation.bitsPerSecond > 0 ? linkRule(view, reservation) : [],
    ),
  ]
}

/** The node filters for a VM's CPU architecture, model, physical address width and features. */
function cpuRules(view: FleetView, compute: ComputeDemand, isLibvirt: boolean): Rule[] {
  const { cpuFeatures, cpuModel } = compute
  const cpuOf = (node: number): NodeCpuInfo => nodeCpuInfo(view, node, isLibvirt)
  const rules: Rule[] = [
    {
      name: 'architecture',
      check(node) {
        // A node that has not reported yet is assumed to have the most common architecture.
        const { architecture = 'amd64' } = view.facts(node)
        const needed = compute.architecture || 'amd64'
        return architecture === needed ? null : `node is ${architecture}, needs ${needed}`
      },
    },
  ]

  const needsNamedModel = !['', 'host-model', 'host-passthrough'].includes(cpuModel)
  if (needsNamedModel) {
    rules.push({
      name: 'cpu-model',
      check: (node) => whyCpuModelUnsupported(cpuModel, cpuOf(node)),
    })
  }

  // Undefined if QEMU's default address width is enough for the VM's memory.
  const neededBits = addressBitsFor(compute.memoryBytes)
  if (neededBits !== undefined && isLibvirt) {
    rules.push({
      name: 'address-width',
      check(node) {
        // A node that does not report its address width passes.
        const { physicalAddressBits: bits = neededBits } = view.facts(node)
        if (bits >= neededBits) return null
        return `CPU has ${bits} physical address bits, and the VM's memory needs ${neededBits}`
      },
    })
  }

  if (cpuFeatures.length > 0) {
    rules.push({
      name: 'cpu-features',
      check(node) {
        const missing = missingFeatures(cpuFeatures, cpuOf(node))
        if (!missing) return 'CPU features of the node are not known'
        return missing.length > 0 ? `CPU lacks ${missing.join(', ')}` : null
      },
    })
  }

  return rules
}

const CONFIDENTIAL_FLAGS: Readonly<Record<ConfidentialMode, string>> = {
  SEV: 'sev',
  SEV_ES: 'sev_es',
  SEV_SNP: 'sev_snp',
  TDX: 'tdx_host_platform',
}

/** The node filters for a TPM and for confidential computing (SEV, TDX), if the VM needs them. */
function securityFeatureRules(view: FleetView, { confidentialMode, tpm }: ComputeDemand): Rule[] {
  const rules: Rule[] = []
  if (tpm) {
    rules.push({
      name: 'tpm',
      check: (node) => (view.facts(node).tpm ? null : 'node does not report a TPM'),
    })
  }

  if (confidentialMode !== undefined) {
    const flag = CONFIDENTIAL_FLAGS[confidentialMode]
    rules.push({
      name: 'confidential',
      check: (node) =>
        view.facts(node).cpuFlags?.has(flag)
          ? null
          : `node does not report ${confidentialMode} support (CPU feature ${flag})`,
    })
  }

  return rules
}

/** Rules that depend on current placements: volume access, IOMMU groups and NUMA cells. */
export function dynamicVmRules(
  view: FleetView,
  name: string,
  demand: VirtualMachineDemand,
  overcommitPercent: number,
  others: readonly PlacedAffinitySubject[],
): Rule[] {
  const { compute } = demand
  const rules = [
    ...demand.volumes.flatMap((volume) => volumeAccessRule(view, volume) ?? []),
    ...localAccessRules(view, name, demand),
  ]

  // Devices that are requested by resource name, and not by PCI ID, are chosen by KubeVirt.
  if (compute.devices.some(({ pciId }) => pciId !== '')) {
    rules.push({
      name: 'iommu-group',
      check: (node) => iommuObstacle(view, node, compute, assignmentsOn(view, node, name, others)),
    })
  }

  if (compute.numaPolicy !== 'Any') {
    rules.push({
      name: 'numa',
      check(node) {
        const fit = fitNuma(view, node, compute, overcommitPercent, name, others)
        return 'reason' in fit ? fit.reason : null
      },
    })
  }

  return rules
}

/**
 * Requires a node that can access the volume. A volume without DRBD, or whose DRBD version has no
 * diskless clients, needs a node with a diskful replica. Other volumes need any node with DRBD.
 */
function volumeAccessRule({ fleet, nodes, state }: FleetView, name: string): Rule | undefined {
  const { move, replicas } = state.volumes.get(name)?.status ?? {}
  if (!replicas) return undefined

  if (move?.offline && move.transfer) {
    const reason = `volume "${name}" is offline while it moves; wait for ${move.operation}, or cancel it`
    return { name: 'volume-reach', check: () => reason }
  }

  const usesDrbd = replicas.some(({ drbdMinor }) => drbdMinor !== undefined)

  // A DRBD version without quorum (8.4) does not support diskless clients either.
  const legacyPeerDrbd = replicas
    .map(({ node }) => replicationProfileOf(state.nodes.get(node)))
    .find((profile) => profile?.quorum === false)

  // Without DRBD, a replica that is being deleted, such as the source of a move, gives no access.
  const usableReplicas = replicas.filter(({ phase }) => usesDrbd || phase !== 'Deleting')
  const diskfulNodes = new Set(
    usableReplicas.flatMap(({ node, role }) => (role === 'Diskful' ? [node] : [])),
  )

  // A node whose replica is in a failed pool cannot access the volume at all: it cannot open the
  // replica, and it cannot be a diskless client while it has a replica.
  const inFailedPools = replicas.filter(
    ({ node, pool }) => usesDrbd && state.pools.get(poolId(node, pool))?.status.phase === 'Failed',
  )

  return {
    name: 'volume-reach',
    check(node) {
      const nodeName = fleet.nodes[node]!.name
      if (inFailedPools.some((replica) => replica.node === nodeName)) {
        return `the pool with its replica of volume "${name}" has failed`
      }

      if (diskfulNodes.has(nodeName)) return null
      if (!usesDrbd) return `volume "${name}" is only on ${[...diskfulNodes].join(', ')}`
      return whyCannotAttachDiskless(nodes[node], name, diskfulNodes, legacyPeerDrbd)
    },
  }
}

/**
 * Explains why a node cannot attach a volume as a diskless DRBD client; null if it can.
 * `legacyPeerDrbd` is set if one of the volume's nodes runs DRBD 8.4, which has no such clients.
 */
function whyCannotAttachDiskless(
  node: FleetView['nodes'][number],
  volume: string,
  diskfulNodes: ReadonlySet<string>,
  legacyPeerDrbd: ReturnType<typeof replicationProfileOf>,
): string | null {
  const ownDrbd = replicationProfileOf(node)
  if (!ownDrbd) return `node cannot reach volume "${volume}" (no DRBD)`

  const supportsDiskless = !legacyPeerDrbd && !needsLocalReplica(node)
  if (supportsDiskless) return replicationAddressProblem(node) ?? null

  const { moduleVersion } = legacyPeerDrbd ?? ownDrbd

  return (
    `volume "${volume}" is only on ${[...diskfulNodes].join(', ')}, and DRBD ${moduleVersion} does ` +
    'not support diskless clients'
  )
}
