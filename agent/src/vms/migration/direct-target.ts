/**
 * Reserves a port and installs certificates on the target node, so that its QEMU can receive a live
 * migration directly from the source's.
 */
import { once } from 'node:events'
import { createServer, type Server } from 'node:net'
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import { createMigrationCredentials, type MigrationCredentials } from '@keelson/shared/pki'
import type { Clock } from '@keelson/shared/runtime'
import type { TlsDirectory } from './tls-directory.ts'

/** What the source needs to connect. Secret: it contains a private key. */
export interface DirectOffer {
  readonly port: number
  readonly credentials: MigrationCredentials
}

/** A port and the certificate directory, held until QEMU listens. */
export interface MigrationReservation {
  readonly offer: DirectOffer
  /** Frees the port for QEMU. Returns false if the reservation was claimed before or has ended. */
  claim(): boolean
  /** Idempotent, and never throws. */
  release(): Promise<void>
}

/** libvirt's default range, which firewalls for hypervisors often allow already. */
const PORTS = { first: 49_152, last: 49_215 }
/** A source that has died must not keep other migrations waiting. */
const CLAIM_TIMEOUT_MS = 30_000

/**
 * Prepares this node to receive a direct live migration: installs new TLS certificates for QEMU,
 * and reserves a port with a placeholder listener, which also lets the source test the route. The
 * reservation expires unless `claim` hands the port to QEMU in time.
 *
 * `lease()` throws ABORTED while another migration is using the certificate directory, and the
 * source then retries. Any later failure is thrown as FAILED_PRECONDITION.
 */
export async function reserveDirectMigration(
  address: string,
  tlsDirectory: TlsDirectory,
  clock: Clock,
): Promise<MigrationReservation> {
  const lease = tlsDirectory.lease()
  try {
    const { client, server } = await createMigrationCredentials()
    await lease.install('server', server)

    const { listener, port } = await listenOnFreePort(address)

    /**
     * Closes the placeholder so that QEMU can listen. Returns whether the port was still reserved.
     */
    const claim = (): boolean => {
      const wasListening = listener.listening
      expiry.cancel()
      listener.close()
      return wasListening
    }

    const release = (): Promise<void> => {
      // Only frees the port and stops the timer; nothing takes the port over.
      claim()
      return lease.release()
    }

    const expiry = clock.after(CLAIM_TIMEOUT_MS, () => void release())
    return { offer: { port, credentials: client }, claim, release }
  } catch (error) {
    await lease.release()
    throw new KeelsonError('FAILED_PRECONDITION', errorChain(error))
  }
}

/** Reserves the first free migration port with a listener that drops every connection. */
async function listenOnFreePort(address: string): Promise<{ listener: Server; port: number }> {
  for (let port = PORTS.first; port <= PORTS.last; port++) {
    const listener = createServer((socket) => socket.destroy())
    try {
      await once(listener.listen(port, address), 'listening')
      return { listener, port }
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error
    }
  }

  throw new KeelsonError('UNAVAILABLE', `TCP ports ${PORTS.first}-${PORTS.last} are all in use`)
}
