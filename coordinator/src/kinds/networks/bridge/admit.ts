/** Validates and normalizes the spec of a bridge. */

import type { BridgeBond, BridgeSpec } from '@keelson/shared/model'
import { INTERFACE_NAME } from '@keelson/shared/node-items'
import { checkUnique, refuseField } from '../../common/rules.ts'

const PACKET_BYTES = { least: 1_280, most: 9_216 } as const

/** The spec in canonical form; INVALID_ARGUMENT with the path of the field. */
export function admitBridgeSpec(spec: BridgeSpec): BridgeSpec {
  const { accessVlans, bonds = [], mtuBytes } = spec
  const ports = devices(spec.ports, 'spec.ports')
  const admitted = bonds.map((bond, index) => admitBond(bond, `spec.bonds[${index}]`)).sort(byName)
  const names = [...ports, ...admitted.map(({ name }) => name)]
  checkUnique('spec.bonds', names)
  checkUnique('spec.bonds', [...ports, ...admitted.flatMap(({ links }) => links)])

  for (const [name, id] of Object.entries(accessVlans ?? {})) {
    if (!names.includes(name)) {
      refuseField('spec.access_vlans', `${name} is neither a port nor a bond of the bridge`)
    }

    if (id < 1 || id > 4_094) {
      refuseField('spec.access_vlans', `VLAN ID ${id} of ${name} is not between 1 and 4094`)
    }
  }

  const { least, most } = PACKET_BYTES
  if (mtuBytes !== undefined && (mtuBytes < least || mtuBytes > most)) {
    refuseField('spec.mtu_bytes', `${mtuBytes} is not between ${least} and ${most}`)
  }

  return { ...spec, ports, ...(spec.bonds && { bonds: admitted }) }
}

function admitBond(bond: BridgeBond, path: string): BridgeBond {
  const { lacp, mode, name } = bond
  devices([name], `${path}.name`)

  const links = devices(bond.links, `${path}.links`)
  if (links.length < 2) refuseField(`${path}.links`, 'a bond needs at least two interfaces')

  if (mode === 'BalanceTcp' && lacp === 'Off') {
    refuseField(`${path}.lacp`, 'balance-tcp requires active or passive LACP')
  }

  return { ...bond, links }
}

/** Validates, sorts and deduplicates interface names, so that equivalent specs compare equal. */
function devices(names: readonly string[], path: string): readonly string[] {
  const odd = names.findIndex((name) => !INTERFACE_NAME.test(name))
  if (odd >= 0) refuseField(`${path}[${odd}]`, `"${names[odd]}" is not a valid interface name`)
  return [...new Set(names)].sort()
}

function byName(a: BridgeBond, b: BridgeBond): number {
  return a.name < b.name ? -1 : 1
}
