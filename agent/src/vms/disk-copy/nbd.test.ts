/** The NBD server against QEMU's own client. */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempDisposable } from 'node:fs/promises'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { type NbdExport, serveNbd } from './nbd.ts'

const TIB = 2 ** 40

/** Runs commands of qemu-io. Returns the requests that arrived, and the errors of both ends. */
async function runClient(
  commands: readonly string[],
  overrides: Partial<NbdExport> = {},
): Promise<{ requests: string[]; serverError: unknown; hasClientFailed: boolean }> {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'keelson-nbd-'))
  const path = join(directory.path, 'socket')
  const listener = createServer().listen(path)
  const args = ['-f', 'raw', '-t', 'writeback', ...commands.flatMap((command) => ['-c', command])]
  const exited = once(execFile('qemu-io', [...args, `nbd+unix://?socket=${path}`]), 'exit')
  const [socket] = await once(listener, 'connection')
  listener.close()

  const requests: string[] = []
  const serverError = await serveNbd(socket, {
    sizeBytes: 2 * TIB,
    write: async (data, offset) => requests.push(`write ${offset} ${data.length} ${data.at(-1)}`),
    zero: async (offset, length) => void requests.push(`zero ${offset} ${length}`),
    flush: async () => void requests.push('flush'),
    ...overrides,
  }).catch(({ message }) => message)

  const [code] = await exited
  return { requests, serverError, hasClientFailed: code !== 0 }
}

it('forwards NBD write, zero and flush requests to the disk, also at large offsets', async () => {
  const result = await runClient(['write -P 7 1T 2M', 'write -z 512 4k', 'flush'])

  expect(result.requests.slice(0, 3)).toEqual([`write ${TIB} 2097152 7`, 'zero 512 4096', 'flush'])
  expect(result).toMatchObject({ serverError: undefined, hasClientFailed: false })
})

it('the NBD server does not mix up the data of concurrent writes when it reuses buffers', async () => {
  const values = Array.from({ length: 60 }, (_, index) => index + 1)
  const writes = values.map((value) => `aio_write -P ${value} ${value}M ${1 + (value % 7) * 99}k`)
  const intact = new Set<number>()

  await runClient([...writes, 'aio_flush'], {
    async write(data, offset) {
      await delay(5)
      const value = offset / 2 ** 20
      if (data.equals(Buffer.alloc(data.length, value))) intact.add(value)
      return data.length
    },
  })

  expect(intact).toEqual(new Set(values))
})

it('fails the copy if the NBD client dies', async () => {
  const { serverError } = await runClient(['write 0 4k', 'sigraise 9'])

  expect(serverError).toBe('the connection to QEMU was closed')
})

it.each(['write', 'zero', 'flush'])(
  'both the NBD server and its client report an error if a %s request fails on the disk',
  async (call) => {
    const failing = { [call]: () => Promise.reject(new Error('no space')) }
    const result = await runClient(['write 0 4k', 'write -z 0 4k', 'flush'], failing)

    expect(result).toMatchObject({ serverError: 'no space', hasClientFailed: true })
  },
)
