import { execFileSync } from 'node:child_process'
import { createHash, randomUUID } from 'node:crypto'
import {
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { createLocalRunner, toolPath } from '@keelson/shared/exec'
import { systemClock } from '@keelson/shared/runtime'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { openImageFileCache } from './cache.ts'
import { sizeLimit } from './inspect.ts'
import { SANDBOX_ID, sandboxCommand } from './sandbox.ts'
import { fetchImage, type ImageStepDeps, writeImage } from './steps.ts'

const MIB = 2 ** 20
const DISK = Buffer.alloc(4 * MIB)
  .fill('keelson', 0, MIB)
  .fill('end', 3 * MIB)

DISK.writeUInt16BE(0x55aa, 510)
const VOLUME = { name: 'image-00000001-00000002', uid: randomUUID() }
const STREAM = 'vmdk -o subformat=streamOptimized'
const context = { signal: new AbortController().signal, onProgress: () => undefined }
const runner = createLocalRunner()

let directory: string
let loop: string

function shell(script: string): Buffer {
  const options = { cwd: directory, env: { PATH: toolPath() }, maxBuffer: 64 * MIB }
  return execFileSync('sh', ['-ec', script], options)
}

function converted(format: string, filter = 'cat'): Buffer {
  return shell(`qemu-img convert -O ${format} disk.raw out; ${filter} <out`)
}

async function fetchFile(file: Buffer) {
  const uid = randomUUID()
  const cache = openImageFileCache(join(directory, uid))
  const host: ImageStepDeps = {
    runner,
    cache,
    clock: systemClock,
    deviceDirectory: directory,
    promisedBytesAt: async () => 0,
    readUpload: async (_, offset) => ({ data: file.subarray(offset), sizeBytes: file.length }),
  }

  const checksum = createHash('sha256').update(file).digest('hex')
  await fetchImage(host, uid, { url: '', checksum, limit: sizeLimit(8 * MIB) }, context)
  return { host, uid, notes: (await cache.read()).get(uid)! }
}

beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'keelson-formats-'))
  writeFileSync(join(directory, 'disk.raw'), DISK)
  loop = String(shell('truncate -s 4M volume; losetup --find --show volume')).trim()
  symlinkSync(loop, join(directory, VOLUME.name))
})
afterAll(() => {
  shell(`losetup --detach ${loop}`)
  rmSync(directory, { recursive: true })
})

it.each([
  ['raw', 'xz'],
  ['raw', 'gzip'],
  ['qcow2 -c', 'zstd'],
  ['vmdk', undefined],
  [STREAM, undefined],
  [STREAM, 'gzip'],
  ['vhdx', undefined],
])(
  'writes the exact disk content to the volume from an image in format %s with compression %s',
  async (format, compression) => {
    const { host, notes, uid } = await fetchFile(converted(format, compression))
    expect(notes.refusal).toBeUndefined()
    expect(notes.facts).toEqual({
      format: format.split(' ')[0],
      sizeBytes: DISK.length,
      compression,
    })
    writeFileSync(loop, Buffer.alloc(DISK.length, 'old'), { flush: true })

    // udev may still be probing the device.
    await expect.poll(() => writeImage(host, uid, VOLUME, context)).toBeUndefined()
    expect(readFileSync(join(directory, 'volume')).equals(DISK)).toBe(true)
    expect(statSync(loop).uid).toBe(0)
  },
)

const created = (args: string, filter = 'cat'): Buffer =>
  shell(`qemu-img create -q ${args}; ${filter} <out`)

it.each<[string, () => Buffer, string]>([
  ['truncated xz', () => converted('raw', 'xz').subarray(0, -20), 'truncated'],
  ['truncated gzip', () => converted('raw', 'gzip').subarray(0, -4), 'truncated'],
  ['truncated zstd', () => converted('raw', 'zstd').subarray(0, -4), 'truncated'],
  ['a VMDK without its last grain', () => converted('vmdk').subarray(0, -65_536), 'truncated'],
  ['a VMDK without its last sector', () => converted('vmdk').subarray(0, -512), 'truncated'],
  ['a truncated VMDK stream', () => converted(STREAM).subarray(0, 70_000), 'truncated'],
  ['a damaged VMDK stream', () => converted(STREAM).fill(7, 65_560, 65_600), 'damaged'],
  ['a truncated VHDX', () => converted('vhdx').subarray(0, 9 * MIB), 'truncated'],
  ['a VMDK descriptor', () => converted('vmdk -o subformat=monolithicFlat'), 'in other files'],
  ['a VMDK without a capacity', () => converted('vmdk').fill(0, 12, 20), 'in other files'],
  [
    'part of a split VMDK',
    () => converted('vmdk -o subformat=twoGbMaxExtentSparse', 'cat out-s001'),
    'split VMDK',
  ],
  [
    'a VMDK with a parent',
    () => created('-f vmdk base 4M; qemu-img create -q -f vmdk -b base -F vmdk out'),
    'parent disk',
  ],
  [
    'a compressed qcow2 with a backing file',
    () => created('-f qcow2 -b disk.raw -F raw out', 'xz'),
    'backing file',
  ],
  ['a disk above the limit', () => created('-f vmdk out 1G'), 'has 1 GiB, at most 8 MiB'],
  [
    'a file that expands to 4 GiB',
    () => Buffer.concat(Array(4096).fill(gzipSync(Buffer.alloc(MIB)))),
    'expands past the limit of 8 MiB',
  ],
])('rejects an unusable image (%s), and deletes the downloaded file', async (_, make, message) => {
  const { notes, uid } = await fetchFile(make())
  expect(notes.refusal?.message).toContain(message)
  expect(readdirSync(join(directory, uid))).toEqual([`${uid}.json`])
})

it("the image sandbox runs tools without privileges, network access or access to the agent's files", async () => {
  const files = ['status', 'limits', 'net/route'].map((name) => `/proc/self/${name}`)
  const command = await sandboxCommand('cat', [...files, join(directory, 'disk.raw')])
  const { stderr, stdout } = await runner.run({
    ...command,
    timeoutMs: 300_000,
    acceptExitCodes: [1],
  })

  expect(stdout).toContain(`Uid:\t${SANDBOX_ID}\t${SANDBOX_ID}`)
  expect(stdout).toMatch(/CapEff:\t0+\nCapBnd:\t0+\n.*NoNewPrivs:\t1/s)
  expect(stdout).toMatch(/Max address space +2147483648/)
  expect(stdout, 'routes').not.toMatch(/^\w+\t[\dA-F]{8}\t[\dA-F]{8}/m)
  expect(stderr).toContain('disk.raw: Permission denied')
})
