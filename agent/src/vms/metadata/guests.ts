/** Derives from the desired state which guests may use the metadata service. */

import { isIPv4 } from 'node:net'
import type { DesiredItem } from '@keelson/shared/model'
import { presentSpecs, specField } from '@keelson/shared/node-items'

/** The metadata that is served to one guest. */
export interface Guest {
  readonly name: string
  readonly address: string
  readonly macAddress: string
  /** The guest's first-boot data, by NoCloud file name; empty if it has none. */
  readonly files: Readonly<Record<string, string>>
}

/** A network with the metadata service. */
export interface MetadataNetwork {
  readonly key: number
  /** The CIDRs of the IPv4 subnets. */
  readonly subnets: readonly string[]
  /** By IPv4 address. */
  readonly guests: ReadonlyMap<string, Guest>
}

/** The networks, by UID, with guests on `node` that may use the service. */
export function findMetadataNetworks(
  items: readonly DesiredItem[],
  node: string,
): ReadonlyMap<string, MetadataNetwork> {
  const served = [...presentSpecs('network', items)].filter(([, spec]) => spec.hasMetadata)
  if (served.length === 0) return new Map()

  const filesByVm = new Map(
    [...presentSpecs('machine', items).values()].map(({ disks, name }) => [
      name,
      disks.find((disk) => disk.files)?.files ?? {},
    ]),
  )

  const localPorts = items.filter(({ spec }) => specField('port', spec, 'node') === node)
  const portsByNetwork = Map.groupBy(
    presentSpecs('port', localPorts).values(),
    ({ network }) => network,
  )

  return new Map(
    served.flatMap(([uid, spec]) => {
      const networkGuests = (portsByNetwork.get(uid) ?? []).flatMap((port) => {
        const vm = port.name.replace(/\/.*/, '')
        const name = port.hostnames?.[0]?.split('.')[0] ?? vm
        const { macAddress } = port
        return port.addresses
          .filter((address) => isIPv4(address))
          .map((address): Guest => ({ name, address, macAddress, files: filesByVm.get(vm) ?? {} }))
      })

      const guests = new Map(networkGuests.map((guest) => [guest.address, guest]))
      const subnets = spec.subnets.map(({ cidr }) => cidr).filter((cidr) => !cidr.includes(':'))
      return guests.size > 0 ? [[uid, { key: spec.key, subnets, guests }] as const] : []
    }),
  )
}
