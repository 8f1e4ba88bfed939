/** Derives from the desired state which guests may use the metadata service. */

import { isIPv4 } from 'node:net'
import type { DesiredItem } from '@keelson/shared/model'
import { presentSpecs, specField } from '@keelson/shared/node-items'

/** A guest with what it may know. */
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
  /** Those of IPv4. */
  readonly subnets: readonly string[]
  /** By their addresses. */
  readonly guests: ReadonlyMap<string, Guest>
}

/** The networks, by UID, with guests on `node` that may use the service. */
export function findMetadataNetworks(
  items: readonly DesiredItem[],
  node: string,
): ReadonlyMap<string, MetadataNetwork> {
  const served = [...presentSpecs('network', items)].filter(([, spec]) => spec.hasMetadata)
  if (served.length === 0) return new Map()

  const files = new Map(
    [...presentSpecs('machine', items).values()].map(({ disks, name }) => [
      name,
      disks.find((disk) => disk.files)?.files ?? {},
    ]),
  )

  const local = items.filter(({ spec }) => specField('port', spec, 'node') === node)
  const ports = Map.groupBy(presentSpecs('port', local).values(), ({ network }) => network)
  return new Map(
    served.flatMap(([uid, spec]) => {
      const own = (ports.get(uid) ?? []).flatMap((port) => {
        const vm = port.name.replace(/\/.*/, '')
        const name = port.hostnames?.[0]?.split('.')[0] ?? vm
        const { macAddress } = port
        return port.addresses
          .filter((address) => isIPv4(address))
          .map((address): Guest => ({ name, address, macAddress, files: files.get(vm) ?? {} }))
      })

      const guests = new Map(own.map((guest) => [guest.address, guest]))
      const subnets = spec.subnets.map(({ cidr }) => cidr).filter((cidr) => !cidr.includes(':'))
      return guests.size > 0 ? [[uid, { key: spec.key, subnets, guests }] as const] : []
    }),
  )
}
