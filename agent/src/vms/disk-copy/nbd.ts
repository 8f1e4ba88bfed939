/**
 * The part of the NBD protocol that the target of QEMU's mirror job needs: one export that is
 * written, zeroed and flushed.
 * See https://github.com/NetworkBlockDevice/nbd/blob/master/doc/proto.md.
 */
import type { Socket } from 'node:net'
import { KeelsonError } from '@keelson/shared/errors'
import type { SparseWriter } from '../../storage/copy/index.ts'
import { createSocketReader } from './socket-reader.ts'

/** The disk that a client writes. */
export interface NbdExport extends SparseWriter {
  readonly sizeBytes: number
  flush(): Promise<void>
}

interface Request {
  readonly command: number
  readonly cookie: Buffer
  readonly offsetBytes: number
  readonly lengthBytes: number
  readonly data: Buffer
}

/** Reads into `spare` if that is large enough. */
type ReadBytes = (lengthBytes: number, spare?: Buffer) => Promise<Buffer>

/** Ends with the flag for fixed newstyle negotiation. */
const GREETING = 'NBDMAGICIHAVEOPT\x00\x01'
const MAGIC = { optionReply: 0x3e889045565a9n, request: 0x25609513, reply: 0x67446698 }
const OPTION_GO = 7
const OPTION_REPLY = { ack: 1, info: 3, unsupported: 0x80000001 }
const EXPORT_FLAG = { hasFlags: 1, flush: 4, writeZeroes: 64 }
const COMMAND = { write: 1, disconnect: 2, flush: 3, writeZeroes: 6 }

/** The protocol's default limit. */
const MAXIMUM_PAYLOAD_BYTES = 32 * 2 ** 20
const MAXIMUM_IN_FLIGHT = 16

/**
 * Serves `disk` to one NBD client, executing its requests concurrently.
 *
 * Resolves if the client disconnected cleanly and every request succeeded. Otherwise the first
 * error closes the connection, which fails QEMU's mirror job, and is thrown. Either way, no write
 * is in progress afterwards.
 */
export async function serveNbd(socket: Socket, disk: NbdExport): Promise<void> {
  const fill = createSocketReader(socket)
  const inFlight = new Set<Promise<void>>()

  // With a new buffer for each write, the agent would spend most of its time collecting garbage.
  const spareBuffers: Buffer[] = []
  const errors: unknown[] = []

  /** Reads exactly `lengthBytes` from the socket, into `spare` if that is large enough. */
  async function read(lengthBytes: number, spare?: Buffer): Promise<Buffer> {
    if (lengthBytes > MAXIMUM_PAYLOAD_BYTES) throw protocolError('an oversized request')

    const fits = spare !== undefined && spare.length >= lengthBytes
    const buffer = fits ? spare.subarray(0, lengthBytes) : Buffer.alloc(lengthBytes)
    await fill(buffer)
    return buffer
  }

  function fail(error: unknown): void {
    errors.push(error)
    socket.destroy()
  }

  /** Executes a request, recycles the buffer of a write, and sends the success reply. */
  async function answer(request: Request): Promise<void> {
    await execute(request, disk)

    // `data` may be a view of a larger buffer, all of which is recycled.
    if (request.command === COMMAND.write) spareBuffers.push(Buffer.from(request.data.buffer))

    // A reply has 4 bytes of magic, 4 for the error code (0), and the request's 8-byte cookie.
    const reply = Buffer.alloc(16)
    reply.writeUInt32BE(MAGIC.reply)
    request.cookie.copy(reply, 8)
    await send(socket, reply)
  }

  socket.on('error', fail)

  try {
    await negotiate(socket, read, disk.sizeBytes)

    while (errors.length === 0) {
      const request = await readRequest(read, spareBuffers)
      if (request.command === COMMAND.disconnect) break

      const answered: Promise<void> = answer(request)
        .catch(fail)
        .finally(() => inFlight.delete(answered))

      inFlight.add(answered)
      if (inFlight.size >= MAXIMUM_IN_FLIGHT) await Promise.race(inFlight)
    }
  } catch (error) {
    fail(error)
  }

  await Promise.all(inFlight)
  socket.destroy()
  if (errors.length > 0) throw errors[0]
}

/**
 * Performs the server side of the NBD handshake. Declines every option until the client sends
 * NBD_OPT_GO, then announces the export's size and supported commands.
 */
async function negotiate(socket: Socket, read: ReadBytes, sizeBytes: number): Promise<void> {
  await send(socket, Buffer.from(GREETING))

  // None of the client's flags matters here.
  await read(4)

  for (;;) {
    // An option header has 8 bytes of magic, the option code, and the length of the option's data,
    // which is read and discarded.
    const header = await read(16)
    const option = header.readUInt32BE(8)
    await read(header.readUInt32BE(12))
    if (option === OPTION_GO) break

    await send(socket, optionReply(option, OPTION_REPLY.unsupported))
  }

  // NBD_INFO_EXPORT has 2 bytes for its type (0), 8 for the export's size and 2 for its flags.
  const info = Buffer.alloc(12)
  info.writeBigUInt64BE(BigInt(sizeBytes), 2)
  info.writeUInt16BE(EXPORT_FLAG.hasFlags | EXPORT_FLAG.flush | EXPORT_FLAG.writeZeroes, 10)
  await send(socket, optionReply(OPTION_GO, OPTION_REPLY.info, info))
  await send(socket, optionReply(OPTION_GO, OPTION_REPLY.ack))
}

function optionReply(option: number, type: number, data: Buffer = Buffer.alloc(0)): Buffer {
  const header = Buffer.alloc(20)
  header.writeBigUInt64BE(MAGIC.optionReply)
  header.writeUInt32BE(option, 8)
  header.writeUInt32BE(type, 12)
  header.writeUInt32BE(data.length, 16)
  return Buffer.concat([header, data])
}

/**
 * Reads one NBD request: its 28-byte header and, for a write, the data. The data goes into a buffer
 * taken from `spareBuffers` if possible.
 */
async function readRequest(read: ReadBytes, spareBuffers: Buffer[]): Promise<Request> {
  const header = await read(28)
  if (header.readUInt32BE() !== MAGIC.request) throw protocolError('a malformed request')

  // The header's fields and their bytes: magic 4, flags 2, command 2, cookie 8, offset 8, length 4.
  const command = header.readUInt16BE(6)
  const lengthBytes = header.readUInt32BE(24)
  return {
    command,
    cookie: header.subarray(8, 16),
    offsetBytes: Number(header.readBigUInt64BE(16)),
    lengthBytes,
    data: command === COMMAND.write ? await read(lengthBytes, spareBuffers.pop()) : Buffer.alloc(0),
  }
}

/** Applies an NBD write, write-zeroes or flush request to the disk. Throws for any other. */
function execute(request: Request, disk: NbdExport): Promise<unknown> {
  const { command, data, lengthBytes, offsetBytes } = request
  if (offsetBytes + lengthBytes > disk.sizeBytes) throw protocolError('a range outside the disk')

  switch (command) {
    case COMMAND.write:
      return disk.write(data, offsetBytes)
    case COMMAND.writeZeroes:
      return disk.zero(offsetBytes, lengthBytes)
    case COMMAND.flush:
      return disk.flush()
    default:
      throw protocolError(`the unsupported command ${command}`)
  }
}

/** Waits for the write, so that replies cannot pile up. The socket emits any error. */
function send(socket: Socket, data: Buffer): Promise<void> {
  return new Promise((resolve) => socket.write(data, () => resolve()))
}

function protocolError(what: string): KeelsonError {
  return new KeelsonError('INVALID_ARGUMENT', `QEMU sent ${what} over NBD`)
}
