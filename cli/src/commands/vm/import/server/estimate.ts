/** Estimates how long a VM is down for its import. */
import type { ImportFlags } from '../spec.ts'
import type { ImportPlan } from './plan.ts'

/** The times leave out the guest's own shutdown and boot. */
export interface Estimate {
  readonly diskBytes: number
  readonly transferBytes: number
  /** The rate of the transfer that the times assume. */
  readonly bytesPerSecond: number
  readonly downtimeMs: number
  /** Of the cutover after a warm pass; undefined if the source has no warm import. */
  readonly warmDowntimeMs: number | undefined
}

const DEFAULT_LINK_BITS_PER_SECOND = 1e9
/** The command, the coordinator and the agent each pass the data through one core. */
const RELAY_BYTES_PER_SECOND = 70e6
/** How fast a source reads and hashes its own disks. */
const HASH_BYTES_PER_SECOND = 200e6
/** The share of the data that changes between a warm pass and the cutover. */
const CHANGED_SHARE = 0.01

export async function estimateImport(
  { readers }: ImportPlan,
  { linkSpeed = DEFAULT_LINK_BITS_PER_SECOND, readTwice }: ImportFlags,
): Promise<Estimate> {
  let [diskBytes, transferBytes] = [0, 0]
  for (const reader of readers.values()) {
    diskBytes += reader.sizeBytes
    transferBytes += await reader.transferBytes()
  }

  const canHash = readers.values().every(({ hash }) => hash !== undefined)
  const bytesPerSecond = Math.min(linkSpeed / 8, RELAY_BYTES_PER_SECOND)
  const sendMs = (1_000 * transferBytes) / bytesPerSecond
  const hashMs = (1_000 * transferBytes) / HASH_BYTES_PER_SECOND
  const verifyMs = canHash ? hashMs : Number(readTwice) * sendMs

  return {
    diskBytes,
    transferBytes,
    bytesPerSecond,
    downtimeMs: Math.ceil(sendMs + verifyMs),
    warmDowntimeMs: canHash ? Math.ceil(CHANGED_SHARE * sendMs + hashMs) : undefined,
  }
}
