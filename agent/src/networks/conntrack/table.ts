/** Sizes the kernel's conntrack table, and divides it among those who open connections. */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'

/** The most tracked connections in one place. */
export interface ConnectionLimits {
  /** Of a VM's interface. */
  readonly port: number
  /** Of a router, in each of its two NAT zones and on the NAT link. */
  readonly router: number
}

/** The kernel's size on a node with more than 4 GiB. */
const DEFAULT_ENTRIES = 2 ** 18
const MOST_ENTRIES = 2 ** 21
/** An entry takes about 320 bytes while it exists, so a full table takes 4% of the memory. */
const MEMORY_BYTES_PER_ENTRY = 8 * 1_024

/**
 * A connection to the outside has an entry at its port, and up to three for its router. So one VM
 * gets an eighth of the table and a quarter of its router's share, and one router less than half.
 */
export function connectionLimits(entries: number): ConnectionLimits {
  return { port: Math.ceil(entries / 32), router: Math.ceil(entries / 8) }
}

const pathOf = (sysroot: string, name: string): string =>
  join(sysroot, 'proc/sys/net/netfilter', `nf_conntrack_${name}`)

/** Undefined until the kernel has loaded its module. */
async function readSetting(sysroot: string, name: string): Promise<number | undefined> {
  return readFile(pathOf(sysroot, name), 'utf8').then(Number, () => undefined)
}

/** The limits for the table's present size. An administrator raises them by enlarging it. */
export async function readConnectionLimits(sysroot: string): Promise<ConnectionLimits> {
  // Zero means that the table has no limit.
  const entries = (await readSetting(sysroot, 'max')) ?? DEFAULT_ENTRIES
  return connectionLimits(entries || MOST_ENTRIES)
}

/** Never shrinks the table. Shares of the kernel's default would be too small for a busy server. */
export async function enlargeTable(sysroot: string, memoryBytes: number): Promise<void> {
  const wanted = Math.min(MOST_ENTRIES, Math.floor(memoryBytes / MEMORY_BYTES_PER_ENTRY))
  const entries = await readSetting(sysroot, 'max')
  if (!entries || entries >= wanted) return

  // The kernel refuses connections whose hash chain is too long.
  const buckets = (await readSetting(sysroot, 'buckets')) ?? wanted
  if (buckets < wanted) await writeFile(pathOf(sysroot, 'buckets'), `${wanted}`)

  await writeFile(pathOf(sysroot, 'max'), `${wanted}`)
}
