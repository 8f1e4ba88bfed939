/** Empty lists and maps are a fifth of the memory of stored records: there is one of each. */

const NO_ITEMS = Object.freeze([])
const NO_FIELDS = Object.freeze({})

/** Makes what was just parsed share its empty parts with all others; returns an equal value. */
export function shareEmptyParts<T extends object>(parsed: T): T {
  if (Array.isArray(parsed)) {
    for (let at = 0; at < parsed.length; at++)
      if (isPart(parsed[at])) parsed[at] = shareEmptyParts(parsed[at])
    return parsed.length === 0 ? (NO_ITEMS as T) : parsed
  }
  let isEmpty = true
  for (const field in parsed) {
    isEmpty = false
    const part = parsed[field]
    if (!isPart(part)) continue
    const shared = shareEmptyParts(part)
    if (shared !== part) parsed[field] = shared
  }
  return isEmpty ? (NO_FIELDS as T) : parsed
}

const isPart = (value: unknown): value is object => typeof value === 'object' && value !== null
