/**
 * Shares one empty list and one empty map between all records. Separate ones would take a fifth of
 * the records' memory.
 */

const NO_ITEMS = Object.freeze([])
const NO_FIELDS = Object.freeze({})

/** Returns an equal value that uses the shared empty collections. For freshly parsed data. */
export function shareEmptyCollections<T extends object>(parsed: T): T {
  if (Array.isArray(parsed)) {
    for (let at = 0; at < parsed.length; at++) {
      if (isPart(parsed[at])) parsed[at] = shareEmptyCollections(parsed[at])
    }

    return parsed.length === 0 ? (NO_ITEMS as T) : parsed
  }

  let isEmpty = true
  for (const field in parsed) {
    isEmpty = false
    const part = parsed[field]
    if (!isPart(part)) continue

    const shared = shareEmptyCollections(part)
    if (shared !== part) parsed[field] = shared
  }

  return isEmpty ? (NO_FIELDS as T) : parsed
}

const isPart = (value: unknown): value is object => typeof value === 'object' && value !== null
