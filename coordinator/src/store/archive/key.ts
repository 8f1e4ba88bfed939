/** Finds the key of a cluster's archive in its records. A CA rotation replaces it. */
import { createHash, hkdfSync } from 'node:crypto'
import { ARCHIVE_KEY_PREFIX, type ArchiveKey } from '@keelson/shared/archive'
import { KeelsonError } from '@keelson/shared/errors'
import { deriveReplicationKey } from '../../auth/authority/index.ts'
import {
  type CaRecord,
  type ClusterInfo,
  FIRST_SCHEMA_WITH_KEY_ROTATION,
  RECORD_SCHEMAS,
  type RecordSchemas,
  recordKey,
  type StateView,
  storedSchemaVersions,
} from '../../state/index.ts'
import { verifyBackup } from '../index.ts'

/** Follows the key through stored records. */
export interface KeyReader {
  /** Returns whether the key depends on this record. */
  read(key: string, value: string): boolean
  /** Undefined until it has read a cluster. */
  key(): ArchiveKey | undefined
}

const INFO_KEY = recordKey('cluster', 'info')
const CA_KEY = recordKey('authority', 'ca')

/** The key of a running cluster. */
export function archiveKeyOf(state: StateView): ArchiveKey {
  return deriveArchiveKey(state.cluster.get('info')!, state.authority.get('ca')!)
}

/** In hex, the secret of the CA rotation that is in progress. The present key contains it. */
export function nextArchiveSecret(state: StateView): string | undefined {
  const { next } = state.authority.get('ca') ?? {}
  return next && secretOf(state.cluster.get('info')!.clusterId, next).toString('hex')
}

/** Creates a reader, which starts from the present records of `state` if that is given. */
export function createKeyReader(forms: RecordSchemas, state?: StateView): KeyReader {
  let info = state?.cluster.get('info')
  let ca = state?.authority.get('ca')
  return {
    read(key, value) {
      if (key === INFO_KEY) info = forms.decode('cluster', 'info', value)
      if (key === CA_KEY) ca = forms.decode('authority', 'ca', value)
      return key === INFO_KEY || key === CA_KEY
    },
    key: () => info && ca && deriveArchiveKey(info, ca),
  }
}

/** The key in a backup of any release. Raises as `verifyBackup` does. */
export async function readArchiveKeyFromBackup(path: string): Promise<ArchiveKey> {
  const reader = createKeyReader(RECORD_SCHEMAS)
  await verifyBackup(path, ({ key, value }) => void reader.read(key, value))

  const found = reader.key()
  if (found) return found
  throw new KeelsonError('FAILED_PRECONDITION', `${path} holds no cluster`)
}

/**
 * A secret derives from a CA's key unless its rotation brought one, so the backups of releases
 * without an archive have it too. The key also has the secrets on both sides of a change that is
 * under way: a rotation, or the upgrade from a schema version that encrypts with the first CA's.
 */
function deriveArchiveKey(info: ClusterInfo, ca: CaRecord): ArchiveKey {
  const { clusterId } = info
  const first = derive(clusterId, Buffer.from(deriveReplicationKey(ca), 'hex'))
  const present = secretOf(clusterId, { ...ca.rotated, privateKeyPem: ca.privateKeyPem })
  const next = ca.next ? secretOf(clusterId, ca.next) : present
  if (storedSchemaVersions(info).written < FIRST_SCHEMA_WITH_KEY_ROTATION) {
    return { clusterId, secrets: [first, present, next] }
  }

  // Schema version 29 can have a rotation without a secret, whose key changes at the retirement.
  return { clusterId, secrets: ca.next?.archiveSecret ? [next, present] : [present, next] }
}

function secretOf(
  clusterId: string,
  { archiveSecret, privateKeyPem }: { archiveSecret?: string; privateKeyPem: string },
): Buffer {
  if (archiveSecret) return Buffer.from(archiveSecret, 'hex')
  return derive(clusterId, createHash('sha256').update(privateKeyPem).digest())
}

function derive(clusterId: string, source: Buffer): Buffer {
  return Buffer.from(hkdfSync('sha256', source, clusterId, ARCHIVE_KEY_PREFIX, 32))
}
