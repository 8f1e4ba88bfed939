/**
 * Lists the fields that differ between two specs in proto3 JSON, ignoring insignificant differences
 * such as the order of a set or the spelling of an address.
 */
import { isIPv6, SocketAddress } from 'node:net'
import { isMap } from '@keelson/shared/model'
import { size } from '../output/index.ts'

/** A field that is not as it should be. */
export interface Difference {
  /** "spec.sizeBytes". */
  readonly field: string
  readonly before: unknown
  readonly after: unknown
}

/** Lists whose order has an effect, such as the boot order. All other lists are sets. */
const ORDERED =
  /^spec\.(disks|interfaces|bridgeMappings|compute\.devices)$|\.(dnsServers|ntpServers|searchDomains)$/

const ADDRESS =
  /^spec\.(.*\.)?(address|cidrs?|destination|dnsServers|excludedRanges|gateway|ipAddresses|nextHop|ntpServers|routedRanges)$/

/** A text that is equal for values that mean the same. */
function fingerprint(value: unknown, field: string): string {
  if (Array.isArray(value)) {
    const items = value.map((item) => fingerprint(item, field))
    // The disks of a pool are a set of paths.
    const isOrdered = ORDERED.test(field) && (field !== 'spec.disks' || value.some(isMap))
    return `[${isOrdered ? items : [...new Set(items)].sort()}]`
  }

  if (isMap(value)) {
    const keys = Object.keys(value).filter(
      (key) => key !== 'toPort' || value.toPort !== value.fromPort,
    )

    return `{${keys.sort().map((key) => `${key}:${fingerprint(value[key], `${field}.${key}`)}`)}}`
  }

  const isAddress = typeof value === 'string' && ADDRESS.test(field)
  return JSON.stringify(isAddress ? canonicalAddresses(value) : (value ?? null))
}

/** An address, a CIDR or a range in one spelling. */
function canonicalAddresses(text: string): string {
  return text
    .replaceAll(' ', '')
    .replace(/[^/-]+/g, (address) =>
      isIPv6(address) ? new SocketAddress({ address, family: 'ipv6' }).address : address,
    )
}

/** What has to change in `before` for it to be `after`. */
export function diffSpecs(before: unknown, after: unknown, field: string): Difference[] {
  if (fingerprint(before, field) === fingerprint(after, field)) return []
  if (!isMap(before) || !isMap(after)) return [{ field, before, after }]

  const keys = new Set([...Object.keys(before), ...Object.keys(after)])
  return [...keys].flatMap((key) => diffSpecs(before[key], after[key], `${field}.${key}`))
}

/** "spec.sizeBytes 10GiB → 20GiB". */
export function differenceText({ after, before, field }: Difference): string {
  // JSON of the contract leaves out what is false or 0.
  const nothing = [before, after].some((value) => typeof value === 'boolean')
    ? 'false'
    : [before, after].some((value) => typeof value === 'number')
      ? '0'
      : 'unset'

  const text = (value: unknown) => valueText(field, value) || nothing
  return `${field} ${text(before)} → ${text(after)}`
}

function valueText(field: string, value: unknown): string {
  if (value === undefined) return ''
  if (/Bytes$/.test(field) && /^\d+$/.test(String(value))) return size(BigInt(String(value)))
  return typeof value === 'string' ? value : JSON.stringify(value)
}
