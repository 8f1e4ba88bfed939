/**
 * Validates a pool's encryption settings, and requests to unlock it or reveal its recovery key.
 * Keys never reach a command or the store.
 */
import {
  isLocked,
  MAX_ITEMS,
  type PoolEncryption,
  type StoragePool,
  type StoragePoolSpec,
  type TangServer,
} from '@keelson/shared/model'
import { createDraft, poolId, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findPool } from '../../common/lookup.ts'
import { refuseInvalid, refusePrecondition } from '../../common/refuse.ts'

/** The sealed key grows with each server, and must fit in the LUKS2 header's 12 KiB of JSON. */
const MAX_TANG_SERVERS = MAX_ITEMS.PoolEncryption.tang
const TANG_URL = /^https?:\/\/[\w.:[\]-]+(\/[\w.~/-]*)?$/
const MAX_URL_LENGTH = 128
const SHA256_THUMBPRINT = /^[\w-]{43}$/

/** The canonical encryption settings of a new pool. Raises INVALID_ARGUMENT. */
export function admitEncryption(spec: StoragePoolSpec): PoolEncryption | undefined {
  if (!spec.encryption) return undefined

  const { tang, tpm } = spec.encryption
  if (!spec.disks?.length) {
    refuseInvalid('only an LVM or ZFS pool created on disks can be encrypted')
  }

  const usesTang = tang.length > 0
  const hasBothOrNeither = tpm === usesTang
  if (hasBothOrNeither) refuseInvalid('encryption needs either the TPM or Tang servers')

  if (tang.length > MAX_TANG_SERVERS) {
    refuseInvalid(`${tang.length} Tang servers, at most ${MAX_TANG_SERVERS} are possible`)
  }

  return { tpm, tang: tang.map(admitTangServer) }
}

function admitTangServer({ thumbprint, url }: TangServer): TangServer {
  if (url.length > MAX_URL_LENGTH || !TANG_URL.test(url) || !URL.canParse(url)) {
    refuseInvalid(
      `a Tang URL has the form http[s]://HOST[:PORT][/PATH], in ${MAX_URL_LENGTH} characters`,
    )
  }

  if (!SHA256_THUMBPRINT.test(thumbprint)) {
    refuseInvalid(`Tang server ${url} needs the SHA-256 thumbprint that tang-show-keys prints`)
  }

  return { url: url.replace(/\/+$/, ''), thumbprint }
}

/** Raises FAILED_PRECONDITION unless the pool's node can be asked to unlock it. */
export function requireUnlockable(pool: StoragePool): void {
  const id = requireEncrypted(pool)
  if (!isLocked(pool)) refusePrecondition(`pool "${id}" is not locked`)
}

/** Raises FAILED_PRECONDITION unless the pool's recovery key can be shown now. */
export function requireRevealable(pool: StoragePool): void {
  const id = requireEncrypted(pool)
  const { phase, recoveryKeyShownAt } = pool.status
  if (recoveryKeyShownAt !== undefined) {
    refusePrecondition(
      `the recovery key of pool "${id}" has already been shown`,
      `root on ${pool.spec.node} can read it: clevis luks pass -s 0 -d ${pool.spec.disks?.[0]}`,
    )
  }

  if (phase !== 'Ready') refusePrecondition(`pool "${id}" is ${phase}; ask again when it is Ready`)
}

/** Returns the pool's ID. Raises FAILED_PRECONDITION unless the pool is encrypted. */
function requireEncrypted({ meta, spec }: StoragePool): string {
  const id = poolId(spec.node, meta.name)
  if (!spec.encryption) refusePrecondition(`pool "${id}" is not encrypted`)

  return id
}

/**
 * Records that a pool's recovery key is being shown. That is allowed only once, so only one of
 * several concurrent callers succeeds.
 */
export function decideRevealPoolKey(
  state: StateView,
  { name, node, stamp, uid }: CommandOf<'RevealPoolKey'>,
): Decision {
  const pool = findPool(state, name, node)
  const id = poolId(node, name)
  if (pool.meta.uid !== uid) refusePrecondition(`pool "${id}" was recreated; ask again`)

  requireRevealable(pool)

  const draft = createDraft(state, stamp)
  draft.put('pool', id, { ...pool, status: { ...pool.status, recoveryKeyShownAt: stamp.now } })
  draft.event('Normal', 'RecoveryKeyShown', `pool/${id}`, 'it cannot be requested again')
  return draft.decision({ name: id })
}
