/** Sets up the DRBD replication driver of a real node, if DRBD is usable there. */
import { createSocket } from 'node:dgram'
import { isIP } from 'node:net'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import type { Logger } from '@keelson/shared/logging'
import { isLocalOnlyAddress, type NodeReplication } from '@keelson/shared/model'
import type { Clock, Rng } from '@keelson/shared/runtime'
import { createDrbdDriver, type ReplicationDriver } from '../storage/drbd/index.ts'

export interface NodeReplicationOptions {
  readonly runner: CommandRunner
  readonly clock: Clock
  readonly rng: Rng
  readonly log: Logger
  readonly dataDirectory: string
  readonly deviceDirectory: string
  /** IP address for replication; undefined takes the one that leads to the coordinator. */
  readonly address: string | undefined
  /** "host:port" of the coordinators. */
  readonly servers: readonly string[]
  readonly isTalos?: boolean
  /** Something changed by itself. */
  readonly onChange: () => void
}

/** A node's replication driver, and what the node reports about it. */
export interface ReplicationSetup {
  readonly driver: ReplicationDriver
  readonly facts: NodeReplication
}

/** Points the host's DRBD tools, and so udev and administrators, to the configuration files. */
const HOST_INCLUDE = '/etc/drbd.d/keelson.res'

/** Returns undefined, and logs the reason, if DRBD is not usable. */
export async function openNodeReplication(
  options: NodeReplicationOptions,
): Promise<ReplicationSetup | undefined> {
  const { clock, dataDirectory, deviceDirectory, log, onChange, rng, runner } = options
  try {
    const driver = await createDrbdDriver({
      runner,
      clock,
      rng,
      stateDirectory: join(dataDirectory, 'drbd'),
      deviceDirectory,
      hostInclude: HOST_INCLUDE,
      onChange,
      warn: (message) => log.warn(message),
    })

    const address = options.address ?? (await findSourceAddress(options.servers))
    return { driver, facts: { address, ...driver.abilities } }
  } catch (error) {
    if (!(error instanceof KeelsonError) || error.code !== 'FAILED_PRECONDITION') throw error

    const reason = error.message
    if (options.isTalos) {
      log.warn({ reason }, 'DRBD is missing: see keelson talos apply --replicated')
    } else {
      log.info({ reason }, 'this node replicates no volumes')
    }

    return undefined
  }
}

/**
 * The local address on the route to the first remote server, or else a loopback address, which the
 * coordinator gives to no peer. Sends no packet.
 */
export async function findSourceAddress(servers: readonly string[]): Promise<string> {
  for (const server of servers) {
    const host = server.slice(0, server.lastIndexOf(':')).replaceAll(/^\[|\]$/g, '')
    const address = await ownAddress(host).catch(() => undefined)
    if (address !== undefined && !isLocalOnlyAddress(address)) return address
  }

  return '127.0.0.1'
}

function ownAddress(host: string): Promise<string> {
  const socket = createSocket(isIP(host) === 6 ? 'udp6' : 'udp4')
  return new Promise<string>((resolve, reject) => {
    socket.once('error', reject)

    // A callback would get the error instead.
    socket.once('connect', () => resolve(socket.address().address))
    socket.connect(9, host)
  }).finally(() => socket.close())
}
