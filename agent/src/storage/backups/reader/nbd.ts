/** Serves disks as read-only NBD exports, with the part of the protocol that QEMU needs. */
import { on } from 'node:events'
import type { Socket } from 'node:net'

/** A disk. A read that throws fails with an I/O error. */
export interface NbdExport {
  readonly sizeBytes: number
  read(buffer: Buffer, offsetBytes: number): Promise<void>
}

const OPTION_REPLY_MAGIC = 0x3_e889_0455_65a9n
const REQUEST_MAGIC = 0x25_60_95_13
const REPLY_MAGIC = 0x67_44_66_98
const FIXED_NEWSTYLE = 1
const READ_ONLY_FLAGS = 0b11

const OPTION_GO = 7
const REPLY = { ack: 1, info: 3, unsupported: 0x80_00_00_01, unknownExport: 0x80_00_00_06 } as const
const COMMAND_READ = 0
const EIO = 5

/** The client runs a guest's file system, so what it can make this process hold is limited. */
const MAX_OPTION_BYTES = 4096
const MAX_READ_BYTES = 32 * 2 ** 20
const MAX_PENDING_BYTES = 64 * 2 ** 20

type Take = (lengthBytes: number) => Promise<Buffer>

/** Serves one connection until it ends, or sends anything but a valid read. */
export async function serveNbd(
  socket: Socket,
  exports: ReadonlyMap<string, NbdExport>,
): Promise<void> {
  const take = createTake(socket)
  try {
    await transmit(socket, take, await negotiate(socket, take, exports))
  } catch {
    // The client sees the connection close, and reports that itself.
  } finally {
    socket.destroy()
  }
}

async function negotiate(
  socket: Socket,
  take: Take,
  exports: ReadonlyMap<string, NbdExport>,
): Promise<NbdExport> {
  socket.write(Buffer.concat([Buffer.from('NBDMAGICIHAVEOPT'), Buffer.from([0, FIXED_NEWSTYLE])]))
  await take(4)

  for (;;) {
    const header = await take(16)
    const [option, lengthBytes] = [header.readUInt32BE(8), header.readUInt32BE(12)]
    if (lengthBytes > MAX_OPTION_BYTES) throw new Error('the option is too long')

    const data = await take(lengthBytes)
    const disk =
      option === OPTION_GO && exports.get(data.toString('utf8', 4, 4 + data.readUInt32BE()))
    if (!disk) {
      await send(
        socket,
        optionReply(option, disk === false ? REPLY.unsupported : REPLY.unknownExport),
      )
      continue
    }

    const info = Buffer.alloc(12)
    info.writeBigUInt64BE(BigInt(disk.sizeBytes), 2)
    info.writeUInt16BE(READ_ONLY_FLAGS, 10)
    await send(socket, optionReply(option, REPLY.info, info), optionReply(option, REPLY.ack))
    return disk
  }
}

function optionReply(option: number, type: number, data: Buffer = Buffer.alloc(0)): Buffer {
  const header = Buffer.alloc(20)
  header.writeBigUInt64BE(OPTION_REPLY_MAGIC)
  header.writeUInt32BE(option, 8)
  header.writeUInt32BE(type, 12)
  header.writeUInt32BE(data.length, 16)
  return Buffer.concat([header, data])
}

async function transmit(socket: Socket, take: Take, disk: NbdExport): Promise<void> {
  const pending = new Set<Promise<void>>()
  let pendingBytes = 0

  for (;;) {
    const request = await take(28)
    const offsetBytes = Number(request.readBigUInt64BE(16))
    const lengthBytes = request.readUInt32BE(24)
    const isRead =
      request.readUInt32BE() === REQUEST_MAGIC && request.readUInt16BE(6) === COMMAND_READ
    if (!isRead || lengthBytes > MAX_READ_BYTES || offsetBytes + lengthBytes > disk.sizeBytes) {
      return
    }

    // Even a short read fetches a whole blob.
    const costBytes = Math.max(lengthBytes, 2 * 2 ** 20)
    while (pendingBytes + costBytes > MAX_PENDING_BYTES) await Promise.race(pending)

    const reply = answer(socket, disk, request, offsetBytes, lengthBytes).then(() => {
      pending.delete(reply)
      pendingBytes -= costBytes
    })

    pending.add(reply)
    pendingBytes += costBytes
  }
}

async function answer(
  socket: Socket,
  disk: NbdExport,
  request: Buffer,
  offsetBytes: number,
  lengthBytes: number,
): Promise<void> {
  const data = Buffer.allocUnsafeSlow(lengthBytes)
  const errno = await disk.read(data, offsetBytes).then(
    () => 0,
    () => EIO,
  )

  const header = Buffer.alloc(16)
  header.writeUInt32BE(REPLY_MAGIC)
  header.writeUInt32BE(errno, 4)
  request.copy(header, 8, 8, 16)
  await (errno === 0 ? send(socket, header, data) : send(socket, header))
}

/** Resolves when the client has taken the data, or is gone. */
async function send(socket: Socket, ...buffers: readonly Buffer[]): Promise<void> {
  await Promise.all(buffers.map((one) => new Promise((resolve) => socket.write(one, resolve))))
}

function createTake(socket: Socket): Take {
  const chunks = on(socket, 'data', { close: ['close'], highWaterMark: 16 })
  let unread = Buffer.alloc(0)

  return async (lengthBytes) => {
    while (unread.length < lengthBytes) {
      const { done, value } = await chunks.next()
      if (done) throw new Error('the connection has ended')

      unread = Buffer.concat([unread, value[0]])
    }

    const taken = unread.subarray(0, lengthBytes)
    unread = unread.subarray(lengthBytes)
    return taken
  }
}
