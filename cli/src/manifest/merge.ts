/** Merges a manifest's fields into a resource's stored spec. All values are proto3 JSON. */

import { isMap, localName } from '@keelson/shared/model'
import { cidrContains, type Values } from '../resource/index.ts'

/**
 * `value` over `base`: an omitted field keeps its value, and null unsets it. A list has exactly the
 * items of `value`. An item with a key is merged into the stored item with that key; any other item
 * is taken as written.
 */
export function mergeManifestValue(base: unknown, value: unknown): unknown {
  if (Array.isArray(value)) {
    return value.map((item) => mergeManifestValue(storedItem(base, item), item))
  }

  if (!isMap(value)) return value

  const below = isMap(base) ? base : {}
  const merged = Object.entries(value).map(([key, inner]) => [
    key,
    mergeManifestValue(below[key], inner),
  ])

  const all = { ...below, ...Object.fromEntries(merged) }
  return Object.fromEntries(Object.entries(all).filter(([, inner]) => inner !== null))
}

/** The key is `name`, or the `cidr` of a subnet, which stays the same subnet when it is widened. */
function storedItem(list: unknown, item: unknown): Values | undefined {
  if (!Array.isArray(list) || !isMap(item)) return undefined

  const stored: Values[] = list.filter(isMap)
  if (item.cidr) return stored.find(({ cidr }) => cidrContains(String(item.cidr), String(cidr)))

  const match = 'name' in item ? stored.find(({ name }) => name === String(item.name)) : undefined
  return match && { ...match, ...displacedBy(item, match) }
}

/** A disk has one source, and the addresses of an interface belong to its network. */
function displacedBy(item: Values, stored: Values): Values {
  if (item.volume) return { newVolume: null }
  if (item.newVolume) return { volume: null }

  const [wanted, current] = [String(item.network), String(stored.network)]

  // Either name may omit the tenant.
  const isSame = [current, localName(current)].includes(wanted) || localName(wanted) === current
  return item.network && !isSame ? { ipAddresses: null } : {}
}
