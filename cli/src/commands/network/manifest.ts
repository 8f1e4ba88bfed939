/** Gives new subnets in manifests the gateway and DHCP that `network create` gives them. */
import { VirtualMachineServiceService } from '@keelson/shared/api'
import { cidrContains, type Values } from '../../resource/index.ts'
import type { Session } from '../../verb/index.ts'
import { firstAddress } from './subnets.ts'

/** Applies only with the setting network.subnet-defaults, and never to an existing subnet. */
export async function withSubnetDefaults(
  session: Session,
  written: Values,
  stored: Values,
): Promise<Values> {
  const isNew = ({ cidr }: Values): boolean =>
    !subnetsIn(stored).some((old) => cidrContains(String(cidr), String(old.cidr)))
  if (!subnetsIn(written).some(isNew)) return written

  const client = await session.client()
  const { subnetDefaults } = await client.call(VirtualMachineServiceService.getVmDefaults, {})
  if (!subnetDefaults) return written

  const subnets = subnetsIn(written).map((subnet) =>
    isNew(subnet) ? { gateway: firstAddress(String(subnet.cidr)), dhcp: {}, ...subnet } : subnet,
  )

  return { ...written, subnets }
}

/** A spec that gives the same network whatever the setting is. */
export function exportedSpec(spec: Values): Values {
  const subnets = subnetsIn(spec).map((subnet) => ({
    ...subnet,
    gateway: subnet.gateway ?? null,
    dhcp: subnet.dhcp ?? null,
  }))

  return subnets.length > 0 ? { ...spec, subnets } : spec
}

function subnetsIn({ subnets }: Values): readonly Values[] {
  return (subnets ?? []) as readonly Values[]
}
