/**
 * Frames the messages of a volume transfer between nodes: a 32-bit length, a type byte and the
 * payload.
 */
import type { Duplex } from 'node:stream'
import { type Code, errorChain, KeelsonError } from '@keelson/shared/errors'

const HEADER_BYTES = 5
/** The position of the type byte in the header, after the 32-bit payload length. */
const TYPE_OFFSET = 4
const MAXIMUM_PAYLOAD_BYTES = 8 * 2 ** 20
const DATA = 0
const ERROR = 1

/** One end of a connection. */
export interface FrameStream {
  /** Sends a copy of the parts as one message. */
  send(parts: readonly Buffer[]): void
  /** Makes the peer's `receive` raise this error. */
  sendError(error: unknown): void
  /** The next message. Raises UNAVAILABLE when the connection ends. */
  receive(): Promise<Buffer>
}

/**
 * Sends and receives whole messages over a byte stream. Each frame has a 32-bit payload length, a
 * type byte (DATA or ERROR) and the payload. `peer` names the other node in errors.
 */
export function createFrameStream(stream: Duplex, peer: string): FrameStream {
  // `receive` reports stream errors.
  stream.on('error', () => undefined)
  const chunks: AsyncIterator<Buffer> = stream[Symbol.asyncIterator]()
  let buffered: Buffer = Buffer.alloc(0)

  function connectionLost(cause?: unknown): never {
    throw new KeelsonError('UNAVAILABLE', `the connection to node ${peer} was lost`, { cause })
  }

  /** Waits for the next `length` bytes, and keeps any surplus in `buffered` for the next call. */
  async function readExactly(length: number): Promise<Buffer> {
    const parts = [buffered]
    for (let bytes = buffered.length; bytes < length;) {
      const { done, value } = await chunks.next().catch(connectionLost)
      if (done) connectionLost()

      parts.push(value)
      bytes += value.length
    }

    const data = parts.length === 1 ? buffered : Buffer.concat(parts)
    buffered = data.subarray(length)
    return data.subarray(0, length)
  }

  function send(type: number, parts: readonly Buffer[]): void {
    const frame = Buffer.concat([Buffer.alloc(HEADER_BYTES), ...parts])
    frame.writeUInt32BE(frame.length - HEADER_BYTES)
    frame.writeUInt8(type, TYPE_OFFSET)
    if (stream.writable) stream.write(frame)
  }

  return {
    send: (parts) => send(DATA, parts),
    sendError(error) {
      const { code } = KeelsonError.from(error)
      send(ERROR, [Buffer.from(JSON.stringify({ code, message: errorChain(error) }))])
    },
    async receive() {
      const header = await readExactly(HEADER_BYTES)
      const length = header.readUInt32BE()
      if (length > MAXIMUM_PAYLOAD_BYTES) {
        throw new KeelsonError('INTERNAL', `node ${peer} sent a message of ${length} bytes`)
      }

      const payload = await readExactly(length)
      if (header.readUInt8(TYPE_OFFSET) === DATA) return payload

      const { code, message } = JSON.parse(payload.toString()) as { code: Code; message: string }
      throw new KeelsonError(code, message)
    },
  }
}
