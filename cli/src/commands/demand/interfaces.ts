import { isIP } from 'node:net'
import type { VirtualMachineInterface } from '@keelson/shared/api'
import { parseBitRate } from '@keelson/shared/bit-rate'
import { checkScopedName } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'
import { repeated } from '../../verb/index.ts'

/** An interface to be made, before it has a name. */
export type InterfaceWanted = Omit<VirtualMachineInterface, 'name'>

const RESERVE = 'reserve='
const MAC = /^([0-9a-f]{2}:){5}[0-9a-f]{2}$/i

/** Networks it is plugged into. */
export const network = repeated(
  'name[=address,…][,reserve=rate]',
  'add an interface on this network, with optional IP or MAC addresses (default: allocated) ' +
    'and a bandwidth reservation such as reserve=2Gbit/s; may be repeated',
  parseInterface,
  { complete: 'network' },
)

/** Interfaces in the order of the guest; each is called by the first of eth0, eth1, … left. */
export function interfacesOf(
  wanted: readonly InterfaceWanted[],
  before: readonly VirtualMachineInterface[] = [],
): VirtualMachineInterface[] {
  const taken = new Set(before.map(({ name }) => name))
  const free = Array.from({ length: taken.size + wanted.length }, (_, index) => `eth${index}`)
  const names = free.filter((name) => !taken.has(name))
  return wanted.map((one, index) => ({ name: names[index]!, ...one }))
}

function parseInterface(value: string): InterfaceWanted {
  const [head = '', ...others] = value.split(',')
  const at = head.indexOf('=')
  const name = at < 0 ? head : head.slice(0, at)
  const words = at < 0 ? others : [head.slice(at + 1), ...others]
  const rates = words.filter((one) => one.startsWith(RESERVE))
  const addresses = words.filter((one) => !one.startsWith(RESERVE))
  if (at < 0 && addresses.length > 0)
    throw usageError(`"${value}": addresses come after "=", such as ${name}=${addresses[0]}`)
  const macs = addresses.filter((one) => MAC.test(one))
  const ipAddresses = addresses.filter((one) => !MAC.test(one))
  const wrong = ipAddresses.find((one) => isIP(one) === 0)
  if (wrong !== undefined) throw usageError(`"${wrong}" is neither an IP nor a MAC address`)
  const [macAddress = '', ...more] = macs
  if (more.length > 0) throw usageError(`"${value}": an interface can have only one MAC address`)
  const [rate, ...rest] = rates
  if (rest.length > 0) throw usageError(`"${value}": reserve= can be given only once per interface`)
  return {
    network: checkScopedName('network', name),
    macAddress: macAddress.toLowerCase(),
    ipAddresses,
    ...(rate !== undefined && {
      reservedBitsPerSecond: BigInt(parseBitRate(rate.slice(RESERVE.length))),
    }),
  }
}
