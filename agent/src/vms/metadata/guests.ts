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

/**
 * Finds the networks that enable the metadata service and have guests on `node`. Returns them by
 * UID, each with its IPv4 subnets and its local guests by IPv4 address.
 */
export function findMetadataNetworks(
  items: readonly DesiredItem[],
  node: string,
): ReadonlyMap<string, MetadataNetwork> {
  const enabledNetworks = [...presentSpecs('network', items)].filter(([, spec]) => spec.hasMetadata)
  if (enabledNetworks.length === 0) return new Map()

  const cloudInitFilesByVm = new Map(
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
    enabledNetworks.flatMap(([uid, spec]) => {
      const networkGuests = (portsByNetwork.get(uid) ?? []).flatMap((port) => {
        // A port's name starts with its VM's name, up to the first slash.
        const vm = port.name.replace(/\/.*/, '')
        const name = port.hostnames?.[0]?.split('.')[0] ?? vm
        const { macAddress } = port
        return port.addresses
          .filter((address) => isIPv4(address))
          .map(
            (address): Guest => ({
              name,
              address,
              macAddress,
              files: cloudInitFilesByVm.get(vm) ?? {},
            }),
          )
      })

      const guests = new Map(networkGuests.map((guest) => [guest.address, guest]))
      const subnets = spec.subnets.map(({ cidr }) => cidr).filter((cidr) => !cidr.includes(':'))
      return guests.size > 0 ? [[uid, { key: spec.key, subnets, guests }] as const] : []
    }),
  )
}
