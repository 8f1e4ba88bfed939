/** IPAM for VM interfaces: allocates a port key, a MAC address and IP addresses. */
import { KeelsonError } from '@keelson/shared/errors'
import { canonicalIpAddress, overlaps, parseCidrRange, parseIpAddress } from '@keelson/shared/ip'
import type {
  EngineReport,
  VirtualMachineInterface,
  VirtualMachineInterfaceStatus,
} from '@keelson/shared/model'
import type { Draft } from '../../../state/index.ts'
import { mayAttachVms, mayUseNetwork, type NetworkRecord } from './records.ts'
import {
  assignableRanges,
  countAddresses,
  nextAddress,
  slaacAddress,
  withoutPeers,
} from './subnets.ts'
import { nextPortKey } from './tunnel-keys.ts'

/** Whose interfaces they are. */
interface Owner {
  /** The VM's UID. */
  readonly uid: string
  /** Empty for the operator. */
  readonly tenant: string
  /** KubeVirt runs the VM, and assigns the MAC addresses of interfaces on node bridges. */
  readonly isKubeVirt: boolean
}

/**
 * Interfaces with their addresses: those that they have already, or new ones. What only nodes know
 * as a network keeps the addresses of the spec. Raises NOT_FOUND for a network that the tenant may
 * not use, INVALID_ARGUMENT for addresses that are not in it, ALREADY_EXISTS for taken ones, and
 * RESOURCE_EXHAUSTED if none is left.
 */
export function allocatePorts(
  draft: Draft,
  owner: Owner,
  interfaces: readonly VirtualMachineInterface[],
  before: readonly VirtualMachineInterfaceStatus[] = [],
): readonly VirtualMachineInterfaceStatus[] {
  const taken = new Set<string>()
  return interfaces.map((one) => {
    const had = before.find(({ name, network }) => name === one.name && network === one.network)
    const observedIpAddresses = had?.observedIpAddresses ?? []
    const network = draft.get('network', one.network)
    const previous = before.find(({ macAddress, name }) => name === one.name && macAddress !== '')
    if (!network) {
      const macAddress = one.macAddress || bridgedMac(draft, owner, { ...one, previous })
      return { ...one, macAddress, observedIpAddresses, message: '' }
    }

    if (had?.portKey !== undefined && keeps(one, had)) return had

    const port = choosePort(draft, owner, network, { ...one, previous }, taken)
    for (const address of [port.macAddress, ...port.ipAddresses]) {
      taken.add(`${one.network} ${address}`)
    }

    return { ...one, ...port, observedIpAddresses, message: '' }
  })
}

/** Interfaces with the addresses that the guest says it has. */
export function withGuestAddresses(
  interfaces: readonly VirtualMachineInterfaceStatus[],
  engine: EngineReport | undefined,
): readonly VirtualMachineInterfaceStatus[] {
  const observed = new Map(engine?.addresses.map((one) => [one.interface, one.ipAddresses]))
  return interfaces.map((one) => ({ ...one, observedIpAddresses: observed.get(one.name) ?? [] }))
}

/** Whether an interface has what is asked for. */
function keeps(asked: VirtualMachineInterface, had: VirtualMachineInterfaceStatus): boolean {
  return (
    (asked.macAddress === '' || asked.macAddress === had.macAddress) &&
    asked.ipAddresses.every((address) => had.ipAddresses.includes(canonicalIpAddress(address)))
  )
}

/** An interface keeps the MAC address, port and IP addresses that a change does not name. */
interface PortRequest extends VirtualMachineInterface {
  readonly previous: VirtualMachineInterfaceStatus | undefined
}

function choosePort(
  draft: Draft,
  owner: Owner,
  network: NetworkRecord,
  asked: PortRequest,
  takenHere: ReadonlySet<string>,
): Pick<VirtualMachineInterfaceStatus, 'macAddress' | 'ipAddresses' | 'portKey' | 'outside'> {
  const { last, meta, spec } = network
  const { name } = meta
  if (!mayUseNetwork(owner.tenant, network) || meta.deletionRequestedAt !== undefined) {
    throw new KeelsonError('NOT_FOUND', `network "${name}" does not exist`)
  }

  if (!mayAttachVms(owner.tenant, network)) {
    throw new KeelsonError('FAILED_PRECONDITION', `network "${name}" is only for routers`, {
      details: ['attach the VM to a network behind a router, and give it a floating IP'],
    })
  }

  const { addresses: known, keys } = draft.state.plugged.of(name)
  const here = [...takenHere].flatMap((one) =>
    one.startsWith(`${name} `) ? one.slice(name.length + 1) : [],
  )

  const taken = new Set([...known, ...here])
  const addresses = { ...last.addresses }
  const kept = asked.previous?.network === name ? asked.previous : undefined
  const macAddress = chooseMac(draft, owner, asked, taken)
  const ipAddresses = spec.subnets.map((subnet) => {
    const { family } = parseCidrRange(subnet.cidr)!
    const requested = asked.ipAddresses.find((one) => parseIpAddress(one)?.family === family)
    const fixedAddress =
      spec.slaac && family === 6
        ? requireSlaacAddress(name, subnet.cidr, macAddress, requested)
        : requested

    const own = kept?.ipAddresses.find((one) => parseIpAddress(one)?.family === family)
    if (own !== undefined && canonicalIpAddress(fixedAddress ?? own) === own) return own

    const address = chooseAddress(network, subnet, taken, fixedAddress)
    if (fixedAddress === undefined) addresses[subnet.cidr] = address
    return address
  })

  const unmet = asked.ipAddresses.filter((one) => !ipAddresses.includes(canonicalIpAddress(one)))
  if (unmet.length > 0) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `network "${name}" has no subnet for ${unmet.join(' and ')}`,
    )
  }

  const portKey = kept?.portKey ?? nextPortKey(name, keys, last.portKey)
  const lastKey = kept ? last.portKey : portKey
  draft.put('network', name, { ...network, last: { portKey: lastKey, addresses } })
  return { macAddress, ipAddresses, portKey, ...(spec.kind !== 'Geneve' && { outside: true }) }
}

/** With SLAAC the guest computes its address, so it could not use another. */
function requireSlaacAddress(
  network: string,
  cidr: string,
  macAddress: string,
  requested: string | undefined,
): string {
  const address = slaacAddress(cidr, macAddress)
  if (requested === undefined || canonicalIpAddress(requested) === address) return address

  throw new KeelsonError(
    'INVALID_ARGUMENT',
    `network "${network}" uses SLAAC, so ${requested} cannot be chosen; omit the IPv6 address`,
  )
}

/**
 * Returns the requested address, or else the subnet's next free address. Throws INVALID_ARGUMENT
 * outside the allocation range, ALREADY_EXISTS if taken, RESOURCE_EXHAUSTED if the subnet is full.
 */
export function chooseAddress(
  { last, meta: { name }, spec }: NetworkRecord,
  given: NetworkRecord['spec']['subnets'][number],
  taken: ReadonlySet<string>,
  requested = '',
): string {
  const subnet = withoutPeers(given, spec)
  if (requested !== '') return wanted(name, subnet, canonicalIpAddress(requested), taken)

  const next = nextAddress(subnet, taken, last.addresses[subnet.cidr])
  if (next !== undefined) return next
  throw exhausted(name, subnet.cidr, countAddresses(assignableRanges(subnet)))
}

function wanted(
  network: string,
  subnet: NetworkRecord['spec']['subnets'][number],
  address: string,
  taken: ReadonlySet<string>,
): string {
  const range = parseIpAddress(address)!
  if (!assignableRanges(subnet).some((free) => overlaps(free, range))) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `${address} is outside the allocation range of network "${network}"`,
      { details: [`subnet ${subnet.cidr}, gateway ${subnet.gateway || 'none'}`] },
    )
  }

  if (!taken.has(address)) return address
  throw new KeelsonError('ALREADY_EXISTS', `${address} is taken in network "${network}"`)
}

function exhausted(network: string, cidr: string, total: bigint): KeelsonError {
  return new KeelsonError(
    'RESOURCE_EXHAUSTED',
    `network "${network}" has no address left in ${cidr}: all ${total} are taken`,
    { details: [`to list the allocations: keelson network port list ${network}`] },
  )
}

function bridgedMac(draft: Draft, owner: Owner, asked: PortRequest): string {
  return owner.isKubeVirt && !asked.previous ? '' : chooseMac(draft, owner, asked, new Set())
}

function chooseMac(
  draft: Draft,
  owner: Owner,
  { macAddress, name, previous }: PortRequest,
  taken: ReadonlySet<string>,
): string {
  if (previous && ['', previous.macAddress].includes(macAddress)) return previous.macAddress
  if (macAddress === '') return newMac(draft, `${owner.uid}-${name}`, taken)

  const isTaken = draft.state.plugged.hasMac(macAddress) || taken.has(macAddress)
  if (!isTaken && !isRouterMac(draft, macAddress)) return macAddress
  throw new KeelsonError('ALREADY_EXISTS', `${macAddress} belongs to another interface`)
}

/** A locally administered MAC address derived from the interface name, or the next free one. */
function newMac(draft: Draft, id: string, taken: ReadonlySet<string>): string {
  let number = 0
  for (let i = 0; i < id.length; i++) number = (number * 31 + id.charCodeAt(i)) % 2 ** 40

  for (;;) {
    const digits = number.toString(16).padStart(10, '0')
    const address = `02:${digits.match(/../g)!.join(':')}`
    if (!draft.state.plugged.hasMac(address) && !taken.has(address)) return address

    number = (number + 1) % 2 ** 40
  }
}

/** The MAC addresses of a router are 06, its key, and the number of a port. */
function isRouterMac({ state }: Draft, macAddress: string): boolean {
  if (!macAddress.startsWith('06:')) return false

  const key = Number.parseInt(macAddress.slice(3, 11).replaceAll(':', ''), 16)
  return [...state.table('router').values()].some((router) => router.key === key)
}
