/** Flags for a VM's network interfaces and their bandwidth limits. */
import { isIP } from 'node:net'
import { InterfaceModel, type VirtualMachineInterface } from '@keelson/shared/api'
import { parseBitRate } from '@keelson/shared/bit-rate'
import { checkScopedName } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'
import { repeated } from '../../verb/index.ts'

/** An interface to be made, before it has a name. */
export type NewInterfaceRequest = Omit<VirtualMachineInterface, 'name'>

type InterfaceOptions = Pick<
  NewInterfaceRequest,
  'limitBitsPerSecond' | 'model' | 'reservedBitsPerSecond'
>

/** New options for the interface of this name. */
export type InterfaceChange = InterfaceOptions & { readonly name: string }

const MAC = /^([0-9a-f]{2}:){5}[0-9a-f]{2}$/i

/** Networks it is plugged into. */
export const network = repeated(
  'name[=address,…][,option=…]',
  'add an interface on this network, with optional IP or MAC addresses (default: allocated), ' +
    'model=virtio|e1000e, a bandwidth limit=1Gbit/s and a reservation reserve=500Mbit/s; may be repeated',
  parseInterface,
  { complete: 'network' },
)

/** Changes to existing interfaces. */
export const interfaceChanges = repeated(
  'name,option=…',
  'change the model= or limit= of an interface; limit=none removes the limit; may be repeated',
  (value): InterfaceChange => {
    const [name = '', ...words] = value.split(',')
    const options = parseOptions(value, words)
    if (words.length === 0 || 'reservedBitsPerSecond' in options) {
      throw usageError(`"${value}": give model= or limit=, such as eth0,limit=1Gbit/s`)
    }

    return { name, ...options }
  },
)

/** Bits per second of a rate such as "1Gbit/s"; 0 for "none". */
export function parseBandwidthLimit(text: string): bigint {
  return text === 'none' ? 0n : BigInt(parseBitRate(text))
}

/** Interfaces in the order of the guest; each is called by the first of eth0, eth1, … left. */
export function interfacesOf(
  wanted: readonly NewInterfaceRequest[],
  before: readonly VirtualMachineInterface[] = [],
): VirtualMachineInterface[] {
  const taken = new Set(before.map(({ name }) => name))
  const free = Array.from({ length: taken.size + wanted.length }, (_, index) => `eth${index}`)
  const names = free.filter((name) => !taken.has(name))
  return wanted.map((one, index) => ({ name: names[index]!, ...one }))
}

function parseInterface(value: string): NewInterfaceRequest {
  const [head = '', ...others] = value.split(',')
  const at = head.indexOf('=')
  const name = at < 0 ? head : head.slice(0, at)
  const words = at < 0 ? others : [head.slice(at + 1), ...others]
  const options = words.filter((one) => one.includes('='))
  const addresses = words.filter((one) => !one.includes('='))
  if (at < 0 && addresses.length > 0) {
    throw usageError(`"${value}": addresses come after "=", such as ${name}=${addresses[0]}`)
  }

  const macs = addresses.filter((one) => MAC.test(one))
  const ipAddresses = addresses.filter((one) => !MAC.test(one))
  const wrong = ipAddresses.find((one) => isIP(one) === 0)
  if (wrong !== undefined) throw usageError(`"${wrong}" is neither an IP nor a MAC address`)

  const [macAddress = '', ...more] = macs
  if (more.length > 0) throw usageError(`"${value}": an interface can have only one MAC address`)
  return {
    network: checkScopedName('network', name),
    macAddress: macAddress.toLowerCase(),
    ipAddresses,
    ...parseOptions(value, options),
  }
}

function parseOptions(value: string, words: readonly string[]): InterfaceOptions {
  const options: InterfaceOptions = {}
  const seen = new Set<string>()
  for (const word of words) {
    const [key = '', text = ''] = word.split(/=(.*)/)
    if (seen.has(key)) throw usageError(`"${value}": ${key}= can be given only once per interface`)

    seen.add(key)
    if (key === 'reserve') options.reservedBitsPerSecond = BigInt(parseBitRate(text))
    else if (key === 'limit') options.limitBitsPerSecond = parseBandwidthLimit(text)
    else if (key === 'model') options.model = parseModel(text)
    else throw usageError(`"${value}": unknown interface option "${key}"`)
  }

  return options
}

function parseModel(word: string): InterfaceModel {
  if (word === 'virtio') return InterfaceModel.INTERFACE_MODEL_VIRTIO
  if (word === 'e1000e') return InterfaceModel.INTERFACE_MODEL_E1000E
  throw usageError(`"${word}" is not an interface model; use virtio or e1000e`)
}
