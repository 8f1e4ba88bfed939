/** Maps a source VM's interfaces from bridges and VLANs to networks. */
import { BlockList, isIPv6 } from 'node:net'
import {
  InterfaceModel,
  type Network,
  NetworkKind,
  type VirtualMachineInterface,
} from '@keelson/shared/api'
import { quoteShellWord } from '@keelson/shared/exec'
import { localName } from '@keelson/shared/model'
import { interfacesOf, type NewInterfaceRequest } from '../../../workload-flags/index.ts'
import type { ImportFlags } from '../spec.ts'
import type { SourceInterface } from './source.ts'

const MIN_BITS_PER_SECOND = 1e6

/** The interfaces of the new VM. */
export interface MappedInterfaces {
  readonly interfaces: VirtualMachineInterface[]
  readonly omissions: readonly string[]
  readonly problems: readonly string[]
}

/**
 * An interface takes the `--network` at its position, or else its `--map-network`, or else the one
 * network with its VLAN ID or, if untagged, with the name of its bridge.
 */
export function mapInterfaces(
  sources: readonly SourceInterface[],
  flags: Pick<ImportFlags, 'mapNetwork' | 'network' | 'nicModel'>,
  networks: readonly Network[],
): MappedInterfaces {
  const mappings = new Map(flags.mapNetwork)
  const wanted: NewInterfaceRequest[] = []
  const omissions: string[] = []
  const problems: string[] = []
  for (const [index, source] of sources.entries()) {
    const { bridge, name, vlan } = source
    const segment = vlan && !source.isPortGroup ? `${bridge}.${vlan}` : bridge
    const given = flags.network[index]
    const mapped = source.isConnected ? mappings.get(segment) : 'none'
    const network = given?.network ?? mapped ?? matchingNetwork(source, networks)
    if (network === undefined) {
      const mapping = /^[\w.-]+$/.test(segment)
        ? `${segment}=NETWORK`
        : quoteShellWord(`${segment}=NETWORK`)

      problems.push(`${name}: no network for ${segment}; add --map-network ${mapping}`)
    } else if (network === 'none') {
      omissions.push(
        `${name}: the ${source.isConnected ? '' : 'disconnected '}interface on ${segment}`,
      )
    } else {
      const target = findNetwork(networks, network)
      const request = keptInterface(source, network, target, flags.nicModel)
      const merged = given ? withOverrides(request, given) : request
      wanted.push(merged)
      omissions.push(...changesOf(source, merged, target).map((line) => `${name}: ${line}`))
    }
  }

  const interfaces = interfacesOf([...wanted, ...flags.network.slice(sources.length)])
  return { interfaces, omissions, problems }
}

function matchingNetwork(
  { bridge, vlan }: SourceInterface,
  networks: readonly Network[],
): string | undefined {
  if (!vlan) return findNetwork(networks, bridge)?.meta?.name

  const matches = networks.filter(
    ({ spec }) => spec?.kind === NetworkKind.NETWORK_KIND_VLAN && spec.vlanId === vlan,
  )

  return matches.length === 1 ? matches[0]!.meta?.name : undefined
}

/** The owner's networks come first. */
function findNetwork(networks: readonly Network[], name: string): Network | undefined {
  return networks.find(
    ({ meta }) => meta && [meta.qualifiedName, localName(meta.name)].includes(name),
  )
}

function keptInterface(
  { ipAddresses, limitBitsPerSecond, macAddress, model, prefersVirtio }: SourceInterface,
  network: string,
  target: Network | undefined,
  nicModel: string = prefersVirtio ? 'virtio' : model,
): NewInterfaceRequest {
  return {
    network,
    macAddress,
    ipAddresses: ipAddresses.filter((address) => isInSubnet(address, target)),
    model: nicModel === 'virtio' ? undefined : InterfaceModel.INTERFACE_MODEL_E1000E,
    // A link of the nodes, unlike a Keelson network, cannot limit bandwidth.
    limitBitsPerSecond:
      target && limitBitsPerSecond
        ? BigInt(Math.max(limitBitsPerSecond, MIN_BITS_PER_SECOND))
        : undefined,
  }
}

function withOverrides(kept: NewInterfaceRequest, given: NewInterfaceRequest): NewInterfaceRequest {
  return {
    ...kept,
    ...given,
    macAddress: given.macAddress || kept.macAddress,
    ipAddresses: given.ipAddresses.length > 0 ? given.ipAddresses : kept.ipAddresses,
  }
}

function isInSubnet(address: string, network: Network | undefined): boolean {
  const familyOf = (text: string): 'ipv4' | 'ipv6' => (isIPv6(text) ? 'ipv6' : 'ipv4')
  const subnets = new BlockList()
  for (const { cidr } of network?.spec?.subnets ?? []) {
    const [base = '', length] = cidr.split('/')
    subnets.addSubnet(base, Number(length), familyOf(base))
  }

  return subnets.check(address, familyOf(address))
}

function changesOf(
  source: SourceInterface,
  { ipAddresses, limitBitsPerSecond, model, network }: NewInterfaceRequest,
  target: Network | undefined,
): string[] {
  const changes: string[] = []
  const adapter = model === InterfaceModel.INTERFACE_MODEL_E1000E ? 'e1000e' : 'virtio'
  if (adapter !== source.model) changes.push(`the ${source.model} adapter; it becomes ${adapter}`)
  if (source.limitBitsPerSecond && !limitBitsPerSecond) changes.push('the rate limit')

  if (target?.spec?.subnets.length && ipAddresses.length === 0) {
    changes.push(
      `the IP address, as ${network} assigns one; keep a static one with --network ${network}=ADDRESS`,
    )
  }

  return changes
}
