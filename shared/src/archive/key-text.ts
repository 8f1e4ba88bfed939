/** The text in which an administrator keeps the key of a cluster's archive. */
import { KeelsonError } from '../errors/index.ts'

/** Opens the archives that one of its secrets has encrypted. Keepers change secrets one by one. */
export interface ArchiveKey {
  readonly clusterId: string
  /** In the key of a state, the first one encrypts that state. */
  readonly secrets: readonly Buffer[]
}

export const ARCHIVE_KEY_PREFIX = 'keelson-archive-key-1'

const KEY_TEXT = new RegExp(`^${ARCHIVE_KEY_PREFIX}:([^:\\s]+)((?::[0-9a-f]{64})+)$`)

/** One line, as secret as a backup. */
export function formatArchiveKey({ clusterId, secrets }: ArchiveKey): string {
  const distinct = new Set(secrets.map((secret) => secret.toString('hex')))
  return [ARCHIVE_KEY_PREFIX, clusterId, ...distinct].join(':')
}

/** Raises INVALID_ARGUMENT, without showing the text. `source` says where that is from. */
export function parseArchiveKey(text: string, source: string): ArchiveKey {
  const [, clusterId, list] = KEY_TEXT.exec(text.trim()) ?? []
  if (!clusterId || !list) {
    throw new KeelsonError('INVALID_ARGUMENT', `${source} is not an archive key`, {
      details: [`a key is one line that begins with "${ARCHIVE_KEY_PREFIX}:"`],
    })
  }

  const [, ...secrets] = list.split(':')
  return { clusterId, secrets: secrets.map((hex) => Buffer.from(hex, 'hex')) }
}
