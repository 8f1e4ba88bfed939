/**
 * The coordinator addresses that a client has learned, in addition to its configured ones. They are
 * only hints: each connection is still verified against the cluster CA.
 */
import { readFileSync, renameSync, writeFileSync } from 'node:fs'

/** A client sends this header to get the coordinators' addresses back, separated by spaces. */
export const COORDINATORS_HEADER = 'keelson-coordinators'

const MAX_ADDRESSES = 16
const ADDRESS = /^(?:[\w.-]+|\[[\da-f:.]+\]):([1-9]\d*)$/i

/** Learned addresses. */
export interface AddressBook {
  /** Excludes the configured addresses. */
  learned(): readonly string[]
  /** Replaces the list. Never throws. */
  learn(addresses: readonly string[]): void
}

/** Whether the text is "host:port". */
export function isServerAddress(text: string): boolean {
  return Number(ADDRESS.exec(text)?.[1]) <= 65_535
}

/** With a path, the list is kept in that file, one address per line. Invalid lines are ignored. */
export function openAddressBook(
  configured: readonly string[],
  path?: string,
  onSaveError?: (error: unknown) => void,
): AddressBook {
  const usable = (addresses: readonly string[]): readonly string[] =>
    [...new Set(addresses)]
      .filter((one) => isServerAddress(one) && !configured.includes(one))
      .slice(0, MAX_ADDRESSES)

  let learned = usable(path === undefined ? [] : load(path))
  return {
    learned: () => learned,
    learn(addresses) {
      const next = usable(addresses)
      if (next.join() === learned.join()) return

      learned = next

      try {
        if (path !== undefined) save(path, next)
      } catch (error) {
        onSaveError?.(error)
      }
    },
  }
}

function load(path: string): readonly string[] {
  try {
    return readFileSync(path, 'utf8').split(/\s+/)
  } catch {
    return []
  }
}

/** Synchronous, because the list rarely changes and the CLI may exit right afterward. */
function save(path: string, addresses: readonly string[]): void {
  const temporary = `${path}.${process.pid}.tmp`
  writeFileSync(temporary, `${addresses.join('\n')}\n`, { flush: true, mode: 0o600 })
  renameSync(temporary, path)
}
