/**
 * Filters libvirt RPC between nodes. Full access to libvirt gives control of its node, so only
 * migration calls pass.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { ChunkInspector } from '../../connection/peers/index.ts'

/** The header has seven 32-bit words: length, program, version, procedure, type, serial, status. */
const HEADER_BYTES = 28
const LIBVIRT = 0x20008086
const KEEPALIVE = 0x6b656570

/** Procedure numbers of libvirt's remote protocol, which never change. */
const PREPARE_DIRECT = 303
const PREPARE_TUNNEL = 304
const FINISH = 306
const ALLOWED_CALLS: ReadonlySet<number> = new Set([
  // Open and close a connection, and query the features that the daemon supports.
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

interface RpcHeader {
  readonly program: number
  readonly procedure: number
  readonly isSuccess: boolean
}

/**
 * Returns an inspector for the libvirt RPC stream from a migration's source node. It throws
 * PERMISSION_DENIED at the header of any call that is not part of a migration, before libvirt has
 * the whole call. The Prepare call that makes QEMU listen on a port passes only with
 * `allowsDirect`.
 */
export function createRpcFilter(allowsDirect = false): ChunkInspector {
  return inspectHeaders(({ procedure, program }) => {
    if (allowsDirect && program === LIBVIRT && procedure === PREPARE_DIRECT) return
    if (program === KEEPALIVE || (program === LIBVIRT && ALLOWED_CALLS.has(procedure))) return

    const call = `call ${procedure} of program ${program.toString(16)}`
    throw new KeelsonError('PERMISSION_DENIED', `libvirt ${call} is not part of a migration`)
  })
}

/** Calls back when the target's libvirt replies that it has the whole VM. */
export function detectMigrationFinish(onFinish: () => void): ChunkInspector {
  return inspectHeaders(({ isSuccess, procedure, program }) => {
    if (program === LIBVIRT && procedure === FINISH && isSuccess) onFinish()
  })
}

/**
 * Returns an inspector for libvirt's RPC replies. It calls `onAnswer` when the migration's Prepare
 * call, which starts the target's QEMU, has been answered, successfully or not.
 */
export function watchPrepare(onAnswer: () => void): ChunkInspector {
  return inspectHeaders(({ procedure, program }) => {
    if (program === LIBVIRT && [PREPARE_DIRECT, PREPARE_TUNNEL].includes(procedure)) onAnswer()
  })
}

/** Calls `onHeader` for each RPC message in a byte stream. A header can span chunks. */
function inspectHeaders(onHeader: (header: RpcHeader) => void): ChunkInspector {
  const header = Buffer.alloc(HEADER_BYTES)
  let filledBytes = 0

  /** The bytes of the current message's body that have yet to be skipped. */
  let bodyBytesLeft = 0

  return (chunk) => {
    for (let offset = 0; offset < chunk.length;) {
      // Skip the rest of the previous message's body, then collect the next header.
      const skippedBytes = Math.min(bodyBytesLeft, chunk.length - offset)
      bodyBytesLeft -= skippedBytes

      const copiedBytes = chunk.copy(header, filledBytes, offset + skippedBytes)
      offset += skippedBytes + copiedBytes
      filledBytes += copiedBytes
      if (filledBytes < HEADER_BYTES) return

      filledBytes = 0

      // The header's 32-bit words are: length, program, version, procedure, type, serial, status.
      const word = (index: number) => header.readUInt32BE(4 * index)
      bodyBytesLeft = word(0) - HEADER_BYTES

      if (bodyBytesLeft < 0) {
        throw new KeelsonError(
          'PERMISSION_DENIED',
          `invalid libvirt message length: ${word(0)} bytes`,
        )
      }

      onHeader({
        program: word(1),
        procedure: word(3),
        isSuccess: word(4) === REPLY && word(6) === OK,
      })
    }
  }
}
