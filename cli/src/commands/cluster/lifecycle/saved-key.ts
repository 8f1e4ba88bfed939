/** Keeps the key of a cluster's archive on the workstation, where `cluster restore` finds it. */
import { randomBytes } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { ClusterServiceService } from '@keelson/shared/api'
import { type ArchiveKey, formatArchiveKey, parseArchiveKey } from '@keelson/shared/archive'
import { errorChain, isCode, KeelsonError } from '@keelson/shared/errors'
import { writePrivately } from '../../../context/index.ts'
import { besideContext } from '../../../servers/index.ts'
import type { Session } from '../../../verb/index.ts'

/** Enough for the keepers that have yet to follow the last rotations. */
const KEPT_SECRETS = 8

/** Where the key of a cluster is saved. */
export function savedKeyPath({ terminal }: Session, clusterId: string): string {
  return besideContext(terminal, `archive-${encodeURIComponent(clusterId)}.key`)
}

/** Saves the present key. A failure is a warning, because each new backup has it too. */
export async function saveArchiveKey(session: Session): Promise<void> {
  try {
    await save(session, await fetchKey(session))
  } catch (error) {
    session.terminal.signal.throwIfAborted()
    session.progress.warn(`the key of the archive was not saved: ${errorChain(error)}`)
  }
}

/**
 * Chooses the secret for a CA rotation, in hex. It is saved before the cluster uses it, so that the
 * store can be lost at any moment. Raises if it cannot be saved. Undefined for a coordinator from
 * before the archive.
 */
export async function prepareArchiveSecret(session: Session): Promise<string | undefined> {
  const key = await fetchKey(session).catch((error) => {
    if (!isCode(error, 'UNIMPLEMENTED')) throw error
  })
  if (!key) return undefined

  const secret = randomBytes(32)
  await save(session, { ...key, secrets: [secret, ...key.secrets] }).catch((cause) => {
    const { code, details } = KeelsonError.from(cause)
    const problem = 'the CA was not rotated, because the new key of the archive cannot be saved'
    throw new KeelsonError(code, problem, { cause, details })
  })

  return secret.toString('hex')
}

async function fetchKey(session: Session): Promise<ArchiveKey> {
  const { key } = await (await session.client()).call(ClusterServiceService.revealArchiveKey, {})
  return parseArchiveKey(key, "the coordinator's response")
}

async function save(session: Session, { clusterId, secrets }: ArchiveKey): Promise<void> {
  const path = savedKeyPath(session, clusterId)
  const saved = await readFile(path, 'utf8')
    .then((text) => parseArchiveKey(text, path).secrets)
    .catch((): readonly Buffer[] => [])

  const isAmong = (list: readonly Buffer[], secret: Buffer): boolean =>
    list.some((one) => one.equals(secret))
  if (secrets.every((secret) => isAmong(saved, secret))) return

  const earlier = saved.filter((secret) => !isAmong(secrets, secret))
  const kept = [...secrets, ...earlier].slice(0, KEPT_SECRETS)
  await writePrivately(path, `${formatArchiveKey({ clusterId, secrets: kept })}\n`)
  session.progress.note(`saved the key for "keelson cluster restore" in ${path}`)
}
