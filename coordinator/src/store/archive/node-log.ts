/** Checks one node's log from its first byte to its last, and applies it. */
import { inflateRawSync } from 'node:zlib'
import {
  type ArchiveKey,
  continuesLog,
  type Frame,
  hasFrameAfter,
  parseFrameHeader,
  scanFrames,
} from '@keelson/shared/archive'
import { KeelsonError, NEWER_RECORDS } from '@keelson/shared/errors'
import { type ArchiveHeader, type Entry, FRAME_VERSION, keyIdOf, openFrame } from './sealing.ts'

/** A log that a leader of the cluster wrote, without gaps. */
export interface NodeLog {
  readonly node: string
  /** The header of its last whole frame. */
  readonly last: ArchiveHeader
  /** Whether an incomplete frame follows that. The keeper has never acknowledged it. */
  readonly isTorn: boolean
  /** The records at its end, by key. */
  apply(): Map<string, string>
}

/** A log of this cluster that was encrypted with a secret which the key lacks. */
export interface LockedLog {
  readonly node: string
  /** Not authenticated. Altering it gives an agent no more than cutting its log. */
  readonly last: ArchiveHeader
  readonly apply?: undefined
}

const INCOMPLETE = 'is torn, and the checkpoint is incomplete'

/** Raises the refusals that `replayArchives` lists for a single log. */
export function checkNodeLog(key: ArchiveKey, node: string, log: Uint8Array): NodeLog | LockedLog {
  const { frames, soundBytes } = scanFrames(log)
  if (hasFrameAfter(log, soundBytes)) throw damaged(node, soundBytes, 'fails its checksum')

  if (!frames[0]) throw damaged(node, 0, INCOMPLETE)

  const secret = findSecret(key, node, readHeader(node, frames[0]))
  if (!secret) return { node, last: readHeader(node, frames.at(-1)!) }

  const headers: ArchiveHeader[] = []
  const bodies = frames.map((frame) => {
    const header = readHeader(node, frame)
    const body = openFrame(secret, frame, header.end)
    if (!body) throw damaged(node, frame.offsetBytes, 'was not written with the key')

    if (!follows(header, headers.at(-1))) {
      throw damaged(node, frame.offsetBytes, 'does not follow the one before it')
    }

    headers.push(header)
    return body
  })

  // A keeper gives a file its name only when the checkpoint is complete and synced.
  const last = headers.at(-1)!
  if (isWithinCheckpoint(last)) throw damaged(node, soundBytes, INCOMPLETE)

  function apply(): Map<string, string> {
    const records = new Map<string, string>()
    for (const [index, body] of bodies.entries()) {
      const json = headers[index]!.checkpoint ? inflateRawSync(body) : body
      for (const [name, value] of JSON.parse(json.toString()) as Entry[]) {
        if (value === null) records.delete(name)
        else records.set(name, value)
      }
    }

    return records
  }

  return { node, last, isTorn: soundBytes < log.length, apply }
}

function readHeader(node: string, frame: Frame): ArchiveHeader {
  const header = parseFrameHeader(frame)
  if (!header) throw damaged(node, frame.offsetBytes, 'has no valid header')
  if (header.version <= FRAME_VERSION) return header as ArchiveHeader

  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `the archive of ${node} has version ${header.version}, but this release reads up to ${FRAME_VERSION}`,
    NEWER_RECORDS,
  )
}

function findSecret(
  key: ArchiveKey,
  node: string,
  { checkpoint }: ArchiveHeader,
): Buffer | undefined {
  if (!checkpoint) throw damaged(node, 0, 'is not the beginning of a checkpoint')

  if (checkpoint.clusterId !== key.clusterId) {
    throw new KeelsonError('FAILED_PRECONDITION', `the archive of ${node} is of another cluster`, {
      reason: 'archive-of-other-cluster',
      details: [
        `the archive is of cluster ${JSON.stringify(checkpoint.clusterId)}, and the key of "${key.clusterId}"`,
        'use a key or a backup of that cluster, or leave this node out',
      ],
    })
  }

  return key.secrets.find((secret) => keyIdOf(secret) === checkpoint.keyId)
}

function follows(header: ArchiveHeader, previous: ArchiveHeader | undefined): boolean {
  if (!previous) return header.checkpoint?.part === 0
  if (!isWithinCheckpoint(previous)) return continuesLog(header, previous.end)

  const { checkpoint, end } = header
  const isSameState = end.seal === previous.end.seal && end.revision === previous.end.revision
  return isSameState && checkpoint?.part === previous.checkpoint!.part + 1
}

function isWithinCheckpoint({ checkpoint }: ArchiveHeader): boolean {
  return checkpoint !== undefined && checkpoint.part < checkpoint.parts - 1
}

function damaged(node: string, offsetBytes: number, problem: string): KeelsonError {
  return new KeelsonError('DATA_LOSS', `the archive of ${node} is damaged or altered`, {
    reason: 'damaged-archive',
    details: [
      `the entry at byte ${offsetBytes} ${problem}`,
      `to recover from the other nodes, pass --ignore-archive ${node}`,
    ],
  })
}
