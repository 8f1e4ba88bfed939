/** Derives from the desired state which guests may use the metadata service. */

import { isIPv4 } from 'node:net'
import type { DesiredItem } from '@keelson/shared/model'
import { type ItemSpec, presentSpecs, specField } from '@keelson/shared/node-items'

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

  const networks = new Map<string, MetadataNetwork>()
  for (const [uid, spec] of enabledNetworks) {
    const ports = portsByNetwork.get(uid) ?? []
    const localGuests = ports.flatMap((port) => guestsOfPort(port, cloudInitFilesByVm))
    const guests = new Map(localGuests.map((guest) => [guest.address, guest]))
    const ipv4Subnets = spec.subnets.map(({ cidr }) => cidr).filter((cidr) => !cidr.includes(':'))
    if (guests.size > 0) networks.set(uid, { key: spec.key, subnets: ipv4Subnets, guests })
  }

  return networks
}

/** The metadata to serve to the VM behind a network port, once for each of its IPv4 addresses. */
function guestsOfPort(
  port: ItemSpec<'port'>,
  cloudInitFilesByVm: ReadonlyMap<string, Guest['files']>,
): readonly Guest[] {
  // A port's name starts with its VM's name, up to the first slash.
  const vmName = port.name.replace(/\/.*/, '')
  const shortHostname = port.hostnames?.[0]?.split('.')[0]

  return port.addresses
    .filter((address) => isIPv4(address))
    .map((address) => ({
      name: shortHostname ?? vmName,
      address,
      macAddress: port.macAddress,
      files: cloudInitFilesByVm.get(vmName) ?? {},
    }))
}
