/**
 * Loads the cluster's CA keys and certificates, and reloads them on leaders and standbys when the
 * stored ones change.
 */
import type { X509Certificate } from 'node:crypto'
import type { NodeTrust } from '@keelson/shared/model'
import {
  type AuthorityOptions,
  bundleFingerprints,
  type CertificateAuthority,
  loadAuthority,
  parseBundle,
  validityOf,
} from '@keelson/shared/pki'
import { createKeyedQueue } from '@keelson/shared/runtime'
import type { CaRecord } from '../../state/index.ts'
import type { Pipeline } from '../../store/commit/index.ts'

/** The CAs of one version of the record. */
export interface LoadedCas {
  readonly record: CaRecord
  /** Signs server certificates. */
  readonly server: CertificateAuthority
  /** When `server` expires. */
  readonly expiresAt: number
  /** Signs the client certificates of nodes and coordinators. */
  readonly issuer: CertificateAuthority
  readonly bundlePem: string
  readonly trusted: readonly X509Certificate[]
  /** What every node should have. */
  readonly nodeTrust: NodeTrust
}

/** Holds the current CAs. */
export interface Keyring {
  current(): LoadedCas
  /** Loads a changed record once it is durable, and waits for the listeners. */
  refresh(pipeline: Pick<Pipeline, 'settled' | 'state'>): Promise<LoadedCas>
  /** Calls `listener` for each new bundle. If it fails, the next refresh calls it again. */
  onNewBundle(listener: (next: LoadedCas) => Promise<void>): void
}

/** Loads the first record. Raises DATA_LOSS if its keys are damaged. */
export async function openKeyring(first: CaRecord, options: AuthorityOptions): Promise<Keyring> {
  const queue = createKeyedQueue(1)
  const listeners: ((next: LoadedCas) => Promise<void>)[] = []
  let current = await load(first, options)
  return {
    current: () => current,
    refresh: (pipeline) =>
      queue.run('refresh', async () => {
        const record = pipeline.state.authority.get('ca')
        if (record === undefined || record === current.record) return current

        await pipeline.settled()

        const next = await load(record, options)
        if (next.bundlePem !== current.bundlePem) {
          for (const listener of listeners) await listener(next)
        }

        current = next
        return current
      }),
    onNewBundle: (listener) => void listeners.push(listener),
  }
}

/** The trusted CA certificates, with the one that coordinators serve under first. */
export function trustedCaBundle({ certificatePem, next }: CaRecord): string {
  return certificatePem + (next?.certificatePem ?? '')
}

async function load(record: CaRecord, options: AuthorityOptions): Promise<LoadedCas> {
  const { next } = record
  const server = await loadAuthority(record, options)
  const issuer = next?.stage === 'Reissuing' ? await loadAuthority(next, options) : server
  const bundlePem = trustedCaBundle(record)
  return {
    record,
    server,
    expiresAt: validityOf(server.certificatePem).notAfter,
    issuer,
    bundlePem,
    trusted: parseBundle(bundlePem),
    nodeTrust: { issuer: issuer.fingerprint, trusted: bundleFingerprints(bundlePem) },
  }
}
