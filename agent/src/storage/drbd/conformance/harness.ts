/**
 * The harness of the ReplicationDriver conformance suite: two real or simulated nodes with disks,
 * and a network that can be partitioned.
 */
import type { ReplicationDriver, ResourceConfig, ResourceState } from '../driver.ts'

/** The nodes of one test, initially without resources. */
export interface ReplicationHarness {
  readonly hosts: readonly [ReplicationHost, ReplicationHost]
  /** Blocks or restores all traffic between the two nodes. */
  setNetwork(connected: boolean): Promise<void>
  /**
   * Waits briefly: in real time for real nodes, in virtual time for simulated ones. The suite waits
   * by calling this repeatedly.
   */
  pause(): Promise<void>
  /** The drivers' clock, in epoch milliseconds. */
  now(): number
  /** How many times `pause` is called before a wait counts as failed. */
  readonly patience: number
  close(): Promise<void>
}

/** One node. */
export interface ReplicationHost {
  readonly name: string
  /** Address for replication. */
  readonly address: string
  /** Its driver now; another one after `restartAgent`. */
  readonly driver: ReplicationDriver
  /** A new backing device of exactly `sizeBytes`, which reads as zeros. Returns its path. */
  createDisk(sizeBytes: number): Promise<string>
  growDisk(path: string, sizeBytes: number): Promise<void>
  /** Replaces the driver with a new one that has only the node's on-disk state. */
  restartAgent(): Promise<void>
  /** Writes through the replicated device, and resolves when the write has ended. */
  write(resource: ResourceState, offsetBytes: number, text: string): Promise<void>
  /** Reads through the replicated device; what was never written reads as `\0`. */
  read(resource: ResourceState, offsetBytes: number, lengthBytes: number): Promise<string>
  /** Keeps the device open, as a mount does, until the returned function is called. */
  hold(resource: ResourceState): Promise<() => Promise<void>>
}

export const MIB = 1024 * 1024
export const TEXT = 'the beam that ties the frame to the keel'

/** What a test works with; new for each test. */
export interface Pair {
  readonly h: ReplicationHarness
  /** The latest desired configurations of the two nodes. */
  readonly wanted: [ResourceConfig, ResourceConfig]
}

/** Changes the desired configuration on one node. */
export function want(
  pair: Pair,
  host: 0 | 1,
  change: Partial<ResourceConfig>,
  replication: Partial<ResourceConfig['replication']> = {},
): void {
  const before = pair.wanted[host]
  pair.wanted[host] = {
    ...before,
    ...change,
    replication: { ...before.replication, ...replication },
  }
}

/** The state of the pair's resource on one node; fails if there is none. */
export function stateOf(pair: Pair, host: 0 | 1): ResourceState {
  const state = findState(pair, host)
  if (state === undefined) throw new Error(`${pair.h.hosts[host].name} has no resource`)
  return state
}

/** The state of the pair's resource on one node, or undefined. */
export function findState(pair: Pair, host: 0 | 1): ResourceState | undefined {
  return pair.h.hosts[host].driver.list()?.get(pair.wanted[host].uid)
}

/** Waits until `isTrue`; each node reconciles its resource between checks. */
export async function reconcileUntil(pair: Pair, what: string, isTrue: () => boolean) {
  let problem: unknown
  for (let turn = 0; turn < pair.h.patience; turn++) {
    for (const [index, host] of pair.h.hosts.entries()) {
      const config = pair.wanted[index as 0 | 1]
      if (host.driver.list() === undefined || host.driver.lacks(config) === undefined) continue
      await host.driver.ensureResource(config).catch((error) => {
        problem = error
      })
    }
    if (isTrue()) return
    await pair.h.pause()
  }
  throw new Error(
    `waited in vain: ${what} (${problem ?? 'nothing failed'})\n${describePair(pair)}`,
    { cause: problem },
  )
}

/** Both nodes are reconciled and connected, and their data is in sync and usable. */
export function isHealthy(pair: Pair): boolean {
  return ([0, 1] as const).every((host) => {
    const state = findState(pair, host)
    const peer = state?.peers[0]
    return (
      pair.h.hosts[host].driver.lacks(pair.wanted[host]) === undefined &&
      state?.disk === 'UpToDate' &&
      peer?.connection === 'Connected' &&
      peer.disk === 'UpToDate' &&
      peer.replication === 'Established'
    )
  })
}

function describePair(pair: Pair): string {
  const lines = ([0, 1] as const).map((host) => {
    const { name, driver } = pair.h.hosts[host]
    const lack = driver.list() && driver.lacks(pair.wanted[host])
    return `${name}: lacks ${lack}; ${JSON.stringify(findState(pair, host))}`
  })
  return lines.join('\n')
}
