/**
 * Filters libvirt RPC between nodes. Full access to libvirt gives control of its node, so only
 * migration calls pass.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { ChunkInspector } from '../../connection/peers/index.ts'

/** A message begins with its length, program, version, procedure, type, number and outcome. */
const HEAD_BYTES = 28
const LIBVIRT = 0x20008086
const KEEPALIVE = 0x6b656570

/** Numbers of libvirt's protocol, which never change. */
const PREPARE_DIRECT = 303
const PREPARE_TUNNEL = 304
const FINISH = 306
const CALLS: ReadonlySet<number> = new Set([
  // Opening a connection, what the other side can do, and closing it.
  1,
  2,
  60,
  66,
  360,
  361,
  // Prepare an incoming migration, with the memory as this call's stream, and finish it.
  PREPARE_TUNNEL,
  FINISH,
])

const REPLY = 1
const OK = 0

interface Head {
  readonly program: number
  readonly procedure: number
  readonly isSuccess: boolean
}

/**
 * Throws PERMISSION_DENIED at the first call that is not part of a migration, before libvirt has
 * all of it. QEMU may open a port only with `allowsDirect`.
 */
export function createRpcFilter(allowsDirect = false): ChunkInspector {
  return followHeads(({ procedure, program }) => {
    if (allowsDirect && program === LIBVIRT && procedure === PREPARE_DIRECT) return
    if (program === KEEPALIVE || (program === LIBVIRT && CALLS.has(procedure))) return

    const call = `call ${procedure} of program ${program.toString(16)}`
    throw new KeelsonError('PERMISSION_DENIED', `libvirt ${call} is not part of a migration`)
  })
}

/** Calls back when the target's libvirt replies that it has the whole VM. */
export function detectMigrationFinish(onFinish: () => void): ChunkInspector {
  return followHeads(({ isSuccess, procedure, program }) => {
    if (program === LIBVIRT && procedure === FINISH && isSuccess) onFinish()
  })
}

/** Reports libvirt's answer to the call that starts the target's QEMU, successful or not. */
export function watchPrepare(onAnswer: () => void): ChunkInspector {
  return followHeads(({ procedure, program }) => {
    if (program === LIBVIRT && [PREPARE_DIRECT, PREPARE_TUNNEL].includes(procedure)) onAnswer()
  })
}

function followHeads(onHead: (head: Head) => void): ChunkInspector {
  const head = Buffer.alloc(HEAD_BYTES)
  let filledBytes = 0

  /** Bytes of the message that are still to come after its head. */
  let leftBytes = 0

  return (chunk) => {
    for (let at = 0; at < chunk.length; ) {
      const skippedBytes = Math.min(leftBytes, chunk.length - at)
      leftBytes -= skippedBytes

      const copiedBytes = chunk.copy(head, filledBytes, at + skippedBytes)
      at += skippedBytes + copiedBytes
      filledBytes += copiedBytes
      if (filledBytes < HEAD_BYTES) return

      filledBytes = 0

      const word = (index: number) => head.readUInt32BE(4 * index)
      leftBytes = word(0) - HEAD_BYTES

      if (leftBytes < 0) {
        throw new KeelsonError(
          'PERMISSION_DENIED',
          `invalid libvirt message length: ${word(0)} bytes`,
        )
      }

      onHead({
        program: word(1),
        procedure: word(3),
        isSuccess: word(4) === REPLY && word(6) === OK,
      })
    }
  }
}
