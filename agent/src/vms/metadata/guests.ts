/** Who may ask, as the document of the host has it. */
import { isIPv4 } from 'node:net'
import type { DesiredItem } from '@keelson/shared/model'

/** A guest with what it may know. */
export interface Guest {
  readonly name: string
  readonly address: string
  readonly macAddress: string
  /** What it was told at its first boot, by the names of NoCloud; none if it was told nothing. */
  readonly files: Readonly<Record<string, string>>
}

/** A network whose guests are answered. */
export interface AskedNetwork {
  readonly key: number
  /** Those of IPv4. */
  readonly subnets: readonly string[]
  /** By their addresses. */
  readonly guests: ReadonlyMap<string, Guest>
}

interface NetworkParts {
  readonly key: number
  readonly hasMetadata?: boolean
  readonly subnets: readonly { readonly cidr: string }[]
}
interface PortParts {
  readonly network: string
  readonly name: string
  readonly hostnames?: readonly string[]
  readonly node: string
  readonly macAddress: string
  readonly addresses: readonly string[]
}
interface MachineParts {
  readonly name: string
  readonly disks: readonly { readonly files?: Guest['files'] }[]
}

/** Networks with guests on the host `node` that may ask, by uid. */
export function askedNetworks(
  items: readonly DesiredItem[],
  node: string,
): ReadonlyMap<string, AskedNetwork> {
  const present = <T>(kind: string) =>
    items
      .filter((item) => item.kind === kind && item.intent === 'Present')
      .map(({ spec, uid }) => ({ uid, spec: spec as T }))
  const wishes = present<NetworkParts>('network').filter(({ spec }) => spec.hasMetadata)
  if (wishes.length === 0) return new Map()
  const files = new Map(
    present<MachineParts>('machine').map(({ spec }) => [
      spec.name,
      spec.disks.find((disk) => disk.files)?.files ?? {},
    ]),
  )
  const ports = Map.groupBy(
    present<PortParts>('port').filter(({ spec }) => spec.node === node),
    ({ spec }) => spec.network,
  )
  return new Map(
    wishes.flatMap(({ spec, uid }) => {
      const own = (ports.get(uid) ?? []).flatMap(({ spec: port }) => {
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
