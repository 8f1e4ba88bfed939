/**
 * Negotiates a port and certificates with the target node for a direct live migration, in which
 * QEMU itself sends the memory.
 */
import { once } from 'node:events'
import { createConnection, isIPv6 } from 'node:net'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import { MIGRATION_SERVER_NAME } from '@keelson/shared/pki'
import { backoffMs, type Clock, type Rng, sleep } from '@keelson/shared/runtime'
import { callPeer, type PeerCredentials, type PeerEndpoint } from '../../connection/peers/index.ts'
import type { DirectOffer } from './direct-target.ts'
import type { TlsDirectory } from './tls-directory.ts'

/** What the source needs to set up a direct migration. */
export interface DirectOptions {
  readonly tlsDirectory: TlsDirectory
  readonly runner: CommandRunner
  readonly clock: Clock
  readonly rng: Rng
  readonly proof: () => Promise<PeerCredentials>
}

/** A reachable port on the target, with certificates in place on both nodes. */
export interface DirectRoute {
  /** The options of `virsh migrate` that select this route. */
  readonly flags: readonly string[]
  /** Removes the certificates, which QEMU no longer needs once it has connected. */
  release(): Promise<void>
  /**
   * Resets QEMU's connections. Cancelling does not interrupt its multifd threads, so a lost target
   * would block the migration, and a guest paused for the switchover, until TCP gives up.
   */
  disconnect(): Promise<void>
}

/**
 * More channels are unsafe in QEMU 7.2 and 10.0. If one fails, the others exit without waking the
 * migration thread. During the switchover, that deadlock freezes the guest on the source.
 * Without multifd, QEMU can crash when TLS rekeys its main connection after about 64 GB.
 */
const MULTIFD_CHANNELS = 1
/** Allows for two lost SYN packets. */
const PROBE_TIMEOUT_MS = 5_000
const LEASE_TIMEOUT_MS = 120_000
const RETRY = { initialMs: 50, maximumMs: 500 }

/**
 * Negotiates a port and certificates with the target node, so that QEMU can send the VM's memory
 * directly. Retries for a while on ABORTED, which means that another migration is using either
 * node's certificate directory. Throws the reason if there is no direct route.
 */
export async function openDirectRoute(
  uid: string,
  peer: PeerEndpoint,
  options: DirectOptions,
  signal: AbortSignal,
): Promise<DirectRoute> {
  const { clock, rng } = options
  const deadline = clock.now() + LEASE_TIMEOUT_MS
  for (let failures = 1; ; failures++) {
    try {
      return await negotiate(uid, peer, options, signal)
    } catch (error) {
      if (!isCode(error, 'ABORTED') || clock.now() >= deadline) throw error

      await sleep(clock, backoffMs(failures, RETRY, rng), signal)
    }
  }
}

/**
 * Makes one attempt to set up a direct QEMU-to-QEMU migration. Locks this node's certificate
 * directory, has the target lock its own and offer a port, and installs the client certificate.
 *
 * On failure the local lock (`lease`) is released, so two migrations in opposite directions cannot
 * deadlock, each holding one node's directory.
 */
async function negotiate(
  uid: string,
  peer: PeerEndpoint,
  { clock, proof, runner, tlsDirectory }: DirectOptions,
  signal: AbortSignal,
): Promise<DirectRoute> {
  const lease = tlsDirectory.lease()
  try {
    const callOptions = { proof: await proof(), clock, signal }
    const { credentials, port } = (await callPeer(
      peer,
      `/machines/${uid}/direct`,
      callOptions,
    )) as DirectOffer

    await checkPortReachable(peer, port, signal)
    await lease.install('client', credentials)

    const host = isIPv6(peer.address) ? `[${peer.address}]` : peer.address
    const endpoint = `${host}:${port}`
    return {
      flags: [
        ['--tls', '--tls-destination', MIGRATION_SERVER_NAME],
        ['--parallel', '--parallel-connections', String(MULTIFD_CHANNELS)],
        ['--migrateuri', `tcp://${endpoint}`, '--listen-address', peer.address],
      ].flat(),
      release: lease.release,
      async disconnect() {
        const args = ['--kill', '--tcp', '--numeric', 'dst', endpoint]
        await runner.run({ file: 'ss', args, timeoutMs: 10_000 })
      },
    }
  } catch (error) {
    await lease.release()
    throw error
  }
}

/**
 * Throws UNAVAILABLE unless a TCP connection to the target's migration port succeeds quickly.
 * Behind a firewall that drops packets, QEMU itself would keep trying for two minutes.
 */
async function checkPortReachable(
  { address, node }: PeerEndpoint,
  port: number,
  signal: AbortSignal,
): Promise<void> {
  const socket = createConnection({ host: address, port, timeout: PROBE_TIMEOUT_MS })
  socket.once('timeout', () => socket.destroy(new Error('connection timed out')))

  try {
    await once(socket, 'connect', { signal })
  } catch (cause) {
    throw new KeelsonError('UNAVAILABLE', `cannot reach TCP port ${port} on ${node}`, { cause })
  } finally {
    socket.destroy()
  }
}
