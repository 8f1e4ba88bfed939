/** Runs many simulated nodes in one process and one directory. */
import { chmod, mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { acquireFileLock } from '@keelson/shared/exec'
import type { Logger } from '@keelson/shared/logging'
import { type Clock, createKeyedQueue, type Rng } from '@keelson/shared/runtime'
import { readJoinToken } from '../connection/identity/index.ts'
import { createFakeReplicationNetwork } from '../storage/drbd/index.ts'
import { createFakeTransferNetwork } from '../storage/transfer/index.ts'
import { type ControlServer, openControl } from './control.ts'
import { createSimulatedNode, type SimulatedNode } from './node.ts'
import { type SimOptions, simulatedNodeNames } from './options.ts'

/** What a simulation is given. */
export interface SimulationDeps {
  readonly clock: Clock
  readonly rng: Rng
  readonly log: Logger
}

export interface Simulation {
  readonly hosts: readonly SimulatedNode[]
  stop(): Promise<void>
}

/** A killed simulation's lock needs a moment to go. */
const LOCK_WAIT_MS = 3_000
const HANDSHAKES_AT_ONCE = 16

/** Powers on all nodes. Throws FAILED_PRECONDITION if another process is using the directory. */
export async function startSimulation(
  options: SimOptions,
  { clock, rng, log }: SimulationDeps,
): Promise<Simulation> {
  const { dataDirectory, poolBytes, servers } = options
  await mkdir(dataDirectory, { recursive: true, mode: 0o700 })
  await chmod(dataDirectory, 0o700)

  const lock = await acquireFileLock(join(dataDirectory, 'lock'), { waitMs: LOCK_WAIT_MS })
  const doors = createKeyedQueue(HANDSHAKES_AT_ONCE)
  const replication = createFakeReplicationNetwork({
    clock,
    rng,
    syncBytesPerSecond: options.copyBytesPerSecond,
  })

  const transfers = createFakeTransferNetwork(clock, options.copyBytesPerSecond)
  const hosts = simulatedNodeNames(options).map((node, index) =>
    createSimulatedNode({
      ...node,
      directory: join(dataDirectory, node.name),
      servers,
      joinToken: () => readJoinToken(options),
      poolBytes,
      ephemeral: options.ephemeral,
      writtenPercent: options.writtenPercent,
      clock,
      rng,
      log,
      replication,
      transfers,
      address: addressOf(index),
      doors,
    }),
  )

  let control: ControlServer | undefined

  async function stop(): Promise<void> {
    await control?.close()
    await Promise.all(hosts.map((node) => node.stop()))
    await lock.release()
  }

  try {
    control = await openControl(dataDirectory, hosts)
    await Promise.all(hosts.map((node) => node.start()))
  } catch (error) {
    await stop()
    throw error
  }

  return { hosts, stop }
}

/** Addresses that are kept for tests and lead nowhere. */
function addressOf(index: number): string {
  return `198.18.${Math.floor(index / 250)}.${1 + (index % 250)}`
}
