/** Derives the placement requirements (demands) of existing VMs and volumes. */
import {
  type NetworkReservation,
  NO_RULES,
  type PlacementRules,
  type VirtualMachine,
  type VirtualMachineDemand,
  type VirtualMachineInterface,
  type Volume,
  type VolumeDemand,
  type VolumeSpec,
} from '@keelson/shared/model'

/** The placement requirements of an existing volume. */
export function demandOfVolume({
  meta,
  spec,
}: {
  readonly meta: Pick<Volume['meta'], 'tenant'>
  readonly spec: VolumeSpec
}): VolumeDemand {
  return {
    sizeBytes: spec.sizeBytes,
    storageClass: spec.storageClass,
    pool: spec.pool,
    poolKinds: [],
    replicas: spec.replicas,
    rules: restrictToNodes(spec.rules ?? NO_RULES, spec.nodes),
    replicaRules: spec.replicaRules ?? [],
    tieBreakerMode: spec.tieBreakerMode ?? 'Auto',
    ...(spec.encrypted && { encrypted: true }),
    tenant: meta.tenant ?? '',
  }
}

/** Restricts the rules to `nodes`. If the rules list nodes too, a node must be in both lists. */
function restrictToNodes(rules: PlacementRules, nodes: readonly string[]): PlacementRules {
  if (nodes.length === 0) return rules
  if (rules.nodes.length === 0) return { ...rules, nodes }

  const commonNodes = nodes.filter((node) => rules.nodes.includes(node))
  if (commonNodes.length > 0) {
    return { ...rules, nodes: commonNodes, excludedNodes: [...rules.excludedNodes] }
  }

  // No node is in both lists, so none may be allowed. But an empty `nodes` list means "any node",
  // so express this by requiring and excluding the same nodes.
  return { ...rules, nodes, excludedNodes: [...rules.excludedNodes, ...nodes] }
}

/** The bandwidth that the interfaces reserve on their networks; empty for nearly all VMs. */
export function networkReservations(
  interfaces: readonly VirtualMachineInterface[],
): readonly NetworkReservation[] {
  return interfaces.flatMap(({ network, reservedBitsPerSecond: bitsPerSecond = 0 }) =>
    bitsPerSecond > 0 ? { network, bitsPerSecond } : [],
  )
}

/** The placement requirements of an existing VM. Its volumes exist, so `newVolumes` is empty. */
export function demandOfVm({ meta, spec, status }: VirtualMachine): VirtualMachineDemand {
  return {
    compute: spec.compute,
    rules: spec.rules,
    networks: [...new Set(spec.interfaces.map(({ network }) => network))],
    networkReservations: networkReservations(spec.interfaces),
    volumes: status.disks.map(({ volume }) => volume),
    newVolumes: [],
    volumeLocality: spec.volumeLocality,
    tenant: meta.tenant ?? '',
  }
}
