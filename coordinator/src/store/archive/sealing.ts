/** Encrypts and authenticates the frames of the log with AES-256-GCM, and opens them again. */
import {
  createCipheriv,
  createDecipheriv,
  createHmac,
  createSecretKey,
  type KeyObject,
  randomBytes,
} from 'node:crypto'
import {
  type ArchiveKey,
  encodeFrame,
  type Frame,
  type FrameHeader,
  type LogMark,
} from '@keelson/shared/archive'
import type { Position } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'

/** The newest format of frames. */
export const FRAME_VERSION = 1

/** A header in that format. */
export interface ArchiveHeader extends FrameHeader {
  /** When the frame was written. */
  readonly time: number
  /** The nodes that were meant to keep the log then. */
  readonly keepers: readonly string[]
  readonly checkpoint?: {
    readonly clusterId: string
    /** Tells a wrong key from an altered frame. */
    readonly keyId: string
    /** From 0. */
    readonly part: number
    readonly parts: number
  }
}

/** A record's key with its text, or with null if it was deleted. A body is JSON of a list. */
export type Entry = readonly [key: string, value: string | null]

/** Writes the frames of one leader, with one secret. */
export interface Sealer {
  /** Whether a state with this key is to be encrypted as this sealer does. */
  hasKey(key: ArchiveKey): boolean
  mark(position: Position, revision: number): LogMark
  sealTransactions(after: LogMark, end: LogMark, entries: readonly Entry[]): Buffer
  /** Takes the compressed bodies of all parts. */
  sealCheckpoint(end: LogMark, bodies: readonly Buffer[]): Buffer[]
}

/** What a leader knows besides the records. */
export interface SealerOptions {
  readonly key: ArchiveKey
  readonly clock: Clock
  readonly keepers: () => readonly string[]
  readonly sealPosition: (position: Position) => Omit<LogMark, 'revision'>
}

const CIPHER = 'aes-256-gcm'
const NONCE_BYTES = 12
const TAG_BYTES = 16

/** Creates a sealer, which encrypts with the key's first secret. */
export function createSealer({ clock, keepers, key, sealPosition }: SealerOptions): Sealer {
  const secret = key.secrets[0]!

  function seal(fields: Pick<ArchiveHeader, 'after' | 'checkpoint' | 'end'>, plain: Buffer) {
    const whole = { version: FRAME_VERSION, time: clock.now(), keepers: keepers(), ...fields }
    const header = Buffer.from(JSON.stringify(whole))

    // A counter would repeat after a coordinator's VM was reverted to a snapshot.
    const nonce = randomBytes(NONCE_BYTES)
    const cipher = createCipheriv(CIPHER, termKeyOf(secret, fields.end), nonce).setAAD(header)
    const body = [nonce, cipher.update(plain), cipher.final(), cipher.getAuthTag()]
    return encodeFrame(header, Buffer.concat(body))
  }

  return {
    hasKey: ({ secrets }) => secret.equals(secrets[0]!),
    mark: (position, revision) => ({ ...sealPosition(position), revision }),
    sealTransactions: (after, end, entries) =>
      seal({ after, end }, Buffer.from(JSON.stringify(entries))),
    sealCheckpoint(end, bodies) {
      const common = { clusterId: key.clusterId, keyId: keyIdOf(secret), parts: bodies.length }
      return bodies.map((body, part) => seal({ end, checkpoint: { ...common, part } }, body))
    },
  }
}

/** The plain body; undefined unless a holder of the key wrote this header and this body. */
export function openFrame(secret: Buffer, frame: Frame, end: LogMark): Buffer | undefined {
  const { body, header } = frame
  if (body.length < NONCE_BYTES + TAG_BYTES) return undefined

  const decipher = createDecipheriv(CIPHER, termKeyOf(secret, end), body.subarray(0, NONCE_BYTES))
  decipher.setAAD(header).setAuthTag(body.subarray(-TAG_BYTES))

  try {
    const plain = decipher.update(body.subarray(NONCE_BYTES, -TAG_BYTES))
    decipher.final()
    return plain
  } catch {
    return undefined
  }
}

/** Names a secret without revealing it. */
export function keyIdOf(secret: Buffer): string {
  return createHmac('sha256', secret).update('id').digest('hex').slice(0, 16)
}

/** Deriving a key costs more than sealing a frame, and a term's frames follow each other. */
const lastTermKeys = new WeakMap<Buffer, { term: string; termKey: KeyObject }>()

/** Random nonces are safe for 2^32 frames per key, so each term has its own. */
function termKeyOf(secret: Buffer, { term }: Position): KeyObject {
  const last = lastTermKeys.get(secret)
  if (last?.term === term) return last.termKey

  const termKey = createSecretKey(createHmac('sha256', secret).update(`term/${term}`).digest())
  lastTermKeys.set(secret, { term, termKey })
  return termKey
}
