/** The key of a cluster's archive, and the text in which an administrator keeps it. */
import { hkdfSync } from 'node:crypto'
import { KeelsonError } from '@keelson/shared/errors'
import { deriveReplicationKey } from '../../auth/authority/index.ts'
import { type CaRecord, RECORD_SCHEMAS, recordKey, type StateView } from '../../state/index.ts'
import { verifyBackup } from '../index.ts'

/** Opens every archive that the cluster has written or will write. */
export interface ArchiveKey {
  readonly clusterId: string
  readonly secret: Buffer
}

const PREFIX = 'keelson-archive-key-1'
const KEY_TEXT = new RegExp(`^${PREFIX}:([^:\\s]+):([0-9a-f]{64})$`)

/** The key of a running cluster. */
export function archiveKeyOf(state: StateView): ArchiveKey {
  return deriveArchiveKey(state.cluster.get('info')!.clusterId, state.authority.get('ca')!)
}

/** The key in a backup of any age and release. Raises as `verifyBackup` does. */
export async function readArchiveKeyFromBackup(path: string): Promise<ArchiveKey> {
  let clusterId: string | undefined
  let ca: CaRecord | undefined
  await verifyBackup(path, ({ key, value }) => {
    if (key === recordKey('authority', 'ca')) ca = RECORD_SCHEMAS.decode('authority', 'ca', value)

    if (key === recordKey('cluster', 'info')) {
      clusterId = RECORD_SCHEMAS.decode('cluster', 'info', value).clusterId
    }
  })

  if (clusterId !== undefined && ca) return deriveArchiveKey(clusterId, ca)
  throw new KeelsonError('FAILED_PRECONDITION', `${path} holds no cluster`)
}

/** One line, as secret as a backup. */
export function formatArchiveKey({ clusterId, secret }: ArchiveKey): string {
  return `${PREFIX}:${clusterId}:${secret.toString('hex')}`
}

/** Raises INVALID_ARGUMENT, without showing the text. `source` says where that is from. */
export function parseArchiveKey(text: string, source: string): ArchiveKey {
  const [, clusterId, secret] = KEY_TEXT.exec(text.trim()) ?? []
  if (clusterId && secret) return { clusterId, secret: Buffer.from(secret, 'hex') }

  throw new KeelsonError('INVALID_ARGUMENT', `${source} is not an archive key`, {
    details: [`a key is one line that begins with "${PREFIX}:"`],
  })
}

/** The source outlives CA rotations, and is in the backups of releases that had no archive. */
function deriveArchiveKey(clusterId: string, ca: CaRecord): ArchiveKey {
  const source = Buffer.from(deriveReplicationKey(ca), 'hex')
  return { clusterId, secret: Buffer.from(hkdfSync('sha256', source, clusterId, PREFIX, 32)) }
}
