/** Validates the hypothetical volumes, VMs and flavors in placement queries. */
import {
  checkName,
  checkScopedName,
  type Flavor,
  type VirtualMachineDemand,
  type VolumeDemand,
} from '@keelson/shared/model'
import {
  admitReplicaRules,
  admitRules,
  at,
  checkCompute,
  checkLength,
  checkReplicas,
  checkSize,
  MOST_DISKS,
  MOST_NEW_VOLUMES,
  refuseField,
} from '../../kinds/index.ts'

const MOST_NETWORKS = 32
const LONGEST_FLAVOR_NAME = 253

/** A volume that could be made, in whole blocks; INVALID_ARGUMENT with the field's path. */
export function admitVolumeDemand(demand: VolumeDemand, path: string): VolumeDemand {
  const { pool, replicaRules, replicas, rules, sizeBytes, storageClass, tenant } = demand
  const names = { storage_class: storageClass, pool, tenant }
  for (const [field, name] of Object.entries(names))
    if (name !== '') at(`${path}.${field}`, () => checkName(field, name))
  at(`${path}.replicas`, () => checkReplicas(replicas))
  return {
    ...demand,
    sizeBytes: at(`${path}.size_bytes`, () => checkSize(sizeBytes)),
    rules: admitRules(rules, `${path}.rules`),
    replicaRules: admitReplicaRules(replicaRules, `${path}.replica_rules`),
  }
}

/** A VM that could be made; INVALID_ARGUMENT with the field's path. */
export function admitMachineDemand(
  demand: VirtualMachineDemand,
  path: string,
): VirtualMachineDemand {
  const { compute, networkReservations = [], networks, newVolumes, rules, tenant, volumes } = demand
  checkCompute(compute, `${path}.compute`)
  checkLength(`${path}.networks`, networks, MOST_NETWORKS)
  checkLength(`${path}.network_reservations`, networkReservations, MOST_NETWORKS)
  checkLength(`${path}.volumes`, volumes, MOST_DISKS)
  checkLength(`${path}.new_volumes`, newVolumes, MOST_NEW_VOLUMES)
  for (const [index, name] of networks.entries())
    at(`${path}.networks[${index}]`, () => checkScopedName('network', name))
  for (const [index, { network }] of networkReservations.entries())
    at(`${path}.network_reservations[${index}].network`, () => checkScopedName('network', network))
  for (const [index, name] of volumes.entries())
    at(`${path}.volumes[${index}]`, () => checkScopedName('volume', name))
  if (tenant !== '') at(`${path}.tenant`, () => checkName('tenant', tenant))
  return {
    ...demand,
    rules: admitRules(rules, `${path}.rules`),
    newVolumes: newVolumes.map((volume, index) =>
      admitVolumeDemand(volume, `${path}.new_volumes[${index}]`),
    ),
  }
}

/** A flavor of what could be made; INVALID_ARGUMENT with the field's path. */
export function admitFlavor({ demand, name }: Flavor, path: string): Flavor {
  if (name.length > LONGEST_FLAVOR_NAME)
    refuseField(
      `${path}.name`,
      `${name.length} characters, at most ${LONGEST_FLAVOR_NAME} are possible`,
    )
  return {
    name,
    demand:
      demand.type === 'Volume'
        ? { type: 'Volume', volume: admitVolumeDemand(demand.volume, `${path}.volume`) }
        : {
            type: 'VirtualMachine',
            virtualMachine: admitMachineDemand(demand.virtualMachine, `${path}.virtual_machine`),
          },
  }
}
