/** Validates the hypothetical volumes, VMs and flavors in placement queries. */
import {
  checkName,
  checkScopedName,
  type Flavor,
  type VirtualMachineDemand,
  type VolumeDemand,
} from '@keelson/shared/model'
import {
  admitPlacementRules,
  admitReplicaRules,
  checkCompute,
  checkReplicas,
  checkSize,
  withFieldPath,
} from '../../kinds/index.ts'

/** A volume that could be made, in whole blocks; INVALID_ARGUMENT with the field's path. */
export function admitVolumeDemand(demand: VolumeDemand, path: string): VolumeDemand {
  const { pool, replicaRules, replicas, rules, sizeBytes, storageClass, tenant } = demand
  const names = { storage_class: storageClass, pool, tenant }
  for (const [field, name] of Object.entries(names)) {
    if (name !== '') withFieldPath(`${path}.${field}`, () => checkName(field, name))
  }

  withFieldPath(`${path}.replicas`, () => checkReplicas(replicas))
  return {
    ...demand,
    sizeBytes: withFieldPath(`${path}.size_bytes`, () => checkSize(sizeBytes)),
    rules: admitPlacementRules(rules, `${path}.rules`),
    replicaRules: admitReplicaRules(replicaRules, `${path}.replica_rules`),
  }
}

/** A VM that could be made; INVALID_ARGUMENT with the field's path. */
export function admitVmDemand(demand: VirtualMachineDemand, path: string): VirtualMachineDemand {
  const { compute, networkReservations = [], networks, newVolumes, rules, tenant, volumes } = demand
  checkCompute(compute, `${path}.compute`)

  for (const [index, name] of networks.entries()) {
    withFieldPath(`${path}.networks[${index}]`, () => checkScopedName('network', name))
  }

  for (const [index, { network }] of networkReservations.entries()) {
    withFieldPath(`${path}.network_reservations[${index}].network`, () =>
      checkScopedName('network', network),
    )
  }

  for (const [index, name] of volumes.entries()) {
    withFieldPath(`${path}.volumes[${index}]`, () => checkScopedName('volume', name))
  }

  if (tenant !== '') withFieldPath(`${path}.tenant`, () => checkName('tenant', tenant))
  return {
    ...demand,
    rules: admitPlacementRules(rules, `${path}.rules`),
    newVolumes: newVolumes.map((volume, index) =>
      admitVolumeDemand(volume, `${path}.new_volumes[${index}]`),
    ),
  }
}

/** A flavor of what could be made; INVALID_ARGUMENT with the field's path. */
export function admitFlavor({ demand, name }: Flavor, path: string): Flavor {
  return {
    name,
    demand:
      demand.type === 'Volume'
        ? { type: 'Volume', volume: admitVolumeDemand(demand.volume, `${path}.volume`) }
        : {
            type: 'VirtualMachine',
            virtualMachine: admitVmDemand(demand.virtualMachine, `${path}.virtual_machine`),
          },
  }
}
