/** Direct I/O on a device or image file, so that verification reads the disk and not the cache. */
import { constants, open } from 'node:fs/promises'
import { KeelsonError } from '@keelson/shared/errors'
import { errnoOf, readDeviceBytes, wrapSystemErrors } from '../pools/index.ts'

/** An open device. Buffers come from `alignedBuffer`; offsets are multiples of 4 KiB. */
export interface BlockDevice extends AsyncDisposable {
  sizeBytes(): Promise<number>
  read(buffer: Buffer, offsetBytes: number): Promise<void>
  write(buffer: Buffer, offsetBytes: number): Promise<void>
  flush(): Promise<void>
}

const OPEN_FLAGS = {
  read: constants.O_RDONLY,
  write: constants.O_RDWR,
  /** Fails if the device is mounted, and keeps it from being mounted. */
  exclusive: constants.O_RDWR | constants.O_EXCL,
} as const

/** A page-aligned buffer, as O_DIRECT requires. V8 maps resizable buffers in whole pages. */
export function alignedBuffer(sizeBytes: number): Buffer {
  return Buffer.from(new ArrayBuffer(sizeBytes, { maxByteLength: sizeBytes }), 0, sizeBytes)
}

/** Opens a device or file, with buffered I/O if its file system lacks direct I/O. */
export async function openBlockDevice(
  path: string,
  mode: keyof typeof OPEN_FLAGS,
): Promise<BlockDevice> {
  const flags = OPEN_FLAGS[mode]
  const file = await wrapSystemErrors(`open ${path}`, () =>
    open(path, flags | constants.O_DIRECT).catch((error) => {
      // A file system without direct I/O refuses O_DIRECT with EINVAL.
      if (errnoOf(error) !== 'EINVAL') throw error
      return open(path, flags)
    }),
  )

  return {
    async sizeBytes() {
      const stats = await file.stat()
      return stats.isBlockDevice() ? readDeviceBytes(path) : stats.size
    },
    async read(buffer, offsetBytes) {
      const action = `read ${path} at offset ${offsetBytes}`
      const result = await wrapSystemErrors(action, () =>
        file.read(buffer, 0, buffer.length, offsetBytes),
      )

      requireComplete(action, result.bytesRead, buffer)
    },
    async write(buffer, offsetBytes) {
      const action = `write ${path} at offset ${offsetBytes}`
      const result = await wrapSystemErrors(action, () =>
        file.write(buffer, 0, buffer.length, offsetBytes),
      )

      requireComplete(action, result.bytesWritten, buffer)
    },
    flush: () => wrapSystemErrors(`flush ${path}`, () => file.sync()),
    [Symbol.asyncDispose]: () => file.close(),
  }
}

function requireComplete(action: string, doneBytes: number, { length }: Buffer): void {
  if (doneBytes !== length) {
    throw new KeelsonError('DATA_LOSS', `cannot ${action}: only ${doneBytes} of ${length} bytes`)
  }
}
