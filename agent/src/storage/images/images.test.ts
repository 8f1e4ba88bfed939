import { execFileSync, fork } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { toolPath } from '@keelson/shared/exec'
import type { DesiredItem, ObservedItem } from '@keelson/shared/model'
import { afterAll, beforeAll, expect, it } from 'vitest'

const MIB = 2 ** 20
const VOLUME = { name: 'image-00000001-00000002', uid: '00000000-0000-4000-8000-000000000002' }
const env = { ...process.env, PATH: toolPath() }
const run = (file: string, ...args: string[]) =>
  execFileSync(file, args, { env, encoding: 'utf8', stdio: 'pipe' }).trim()

let directory: string
let server: Server
let loop: string
/** Requests that were answered, and how many bytes at a time. */
let served = 0
const files = new Map<string, Buffer>()
let agent: ReturnType<typeof startAgent> | undefined

function startAgent() {
  const child = fork(join(import.meta.dirname, 'testing/main.ts'), [directory], {
    execArgv: [],
    env,
  })

  const reports: (readonly ObservedItem[])[] = []
  child.on('message', (report: readonly ObservedItem[]) => reports.push(report))
  return { child, reports }
}

async function killAgent(): Promise<void> {
  const ended = agent && once(agent.child, 'exit')
  agent?.child.kill('SIGKILL')
  await ended
  agent = undefined
}

/** Overrides for an image's spec. */
interface Change {
  readonly path?: string
  readonly sha256?: string
  readonly sha512?: string
  readonly url?: string
  readonly volumes?: readonly (typeof VOLUME)[]
}

function want(number: number, file: string, change: Change = {}): string {
  const uid = `00000000-0000-4000-8000-${String(number).padStart(12, '0')}`
  const { port } = server.address() as AddressInfo
  const sha256 = createHash('sha256').update(files.get(file)!).digest('hex')
  const spec = {
    url: `http://127.0.0.1:${port}/${change.path ?? file}`,
    sha256,
    volumes: [],
    ...change,
  }

  const item: DesiredItem = { kind: 'image', uid, intent: 'Present', spec }
  agent ??= startAgent()
  agent.child.send([item])
  return uid
}

const told = (uid: string) => agent?.reports.at(-1)?.find((item) => item.uid === uid)

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'keelson-images-'))
  mkdirSync(join(directory, 'devices'))

  const raw = Buffer.alloc(64 * MIB)

  // The image contains zeros, which must overwrite a volume's old data.
  raw
    .fill('keelson', 0, 20 * MIB)
    .fill('disk', 40 * MIB, 50 * MIB)
    .writeUInt16BE(0x55aa, 510)

  const paths = ['disk.raw', 'disk.qcow2', 'volume'].map((name) => join(directory, name))
  const [rawPath, qcowPath, volumePath] = paths as [string, string, string]
  writeFileSync(rawPath, raw)
  run('qemu-img', 'convert', '-O', 'qcow2', rawPath, qcowPath)
  files.set('disk.raw', raw).set('disk.qcow2', readFileSync(qcowPath))
  files.set('cut.qcow2', files.get('disk.qcow2')!.subarray(0, 10 * MIB))
  files.set('page.html', Buffer.from('<html>moved</html>'))
  writeFileSync(volumePath, Buffer.alloc(64 * MIB, 'old'))
  loop = run('losetup', '--find', '--show', volumePath)
  symlinkSync(loop, join(directory, 'devices', VOLUME.name))
  server = createServer((request, response) => {
    served++
    const content = files.get(request.url!.slice(1))
    if (request.url === '/moved') response.writeHead(302, { location: 'disk.qcow2' }).end()
    else if (content) response.setHeader('content-length', content.length).end(content)
    else response.writeHead(404).end()
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
})
afterAll(async () => {
  await killAgent()
  server.close()
  run('losetup', '--detach', loop)
  rmSync(directory, { recursive: true })
})

it('downloads, verifies and fully writes an image, even if the agent is killed midway', async () => {
  const uid = want(1, 'disk.qcow2')
  const facts = { sizeBytes: 64 * MIB, format: 'qcow2' }
  const known = { phase: 'Ready', status: { ...facts, written: [] } }
  await expect.poll(() => told(uid)).toMatchObject(known)
  want(1, 'disk.qcow2', { volumes: [VOLUME] })

  // The write can start and end between two polls.
  const messages = () => agent?.reports.flat().map(({ message }) => message)
  await expect.poll(messages).toContain(`being written to ${VOLUME.name}`)
  await killAgent()
  want(1, 'disk.qcow2', { volumes: [VOLUME] })

  const written = { phase: 'Ready', status: { ...facts, written: [VOLUME.uid] } }
  await expect.poll(() => told(uid)).toMatchObject(written)
  expect(readFileSync(loop).equals(files.get('disk.raw')!)).toBe(true)
  expect(served).toBe(1)

  // A fully written volume is never written again, even if a stale desired state asks for it.
  writeFileSync(loop, 'cloned')
  await killAgent()
  want(1, 'disk.qcow2', { volumes: [VOLUME] })
  await expect.poll(() => told(uid)).toMatchObject(written)
  expect(readFileSync(loop).subarray(0, 6).toString()).toBe('cloned')
})

it('accepts a raw image with a SHA-512 checksum', async () => {
  const sha512 = createHash('sha512').update(files.get('disk.raw')!).digest('hex')
  const uid = want(9, 'disk.raw', { sha256: '', sha512 })
  const status = { sizeBytes: 64 * MIB, format: 'raw', written: [] }
  await expect.poll(() => told(uid)).toMatchObject({ phase: 'Ready', status })
})

it.each<[number, string, Change, string]>([
  [2, 'cut.qcow2', {}, 'damaged or truncated'],
  [3, 'page.html', {}, 'neither qcow2 nor a raw disk, and begins with "<html>moved'],
  [4, 'disk.raw', { sha256: '0'.repeat(64) }, 'checksum mismatch'],
  [5, 'disk.raw', { path: 'none' }, '/none answers 404'],
  [8, 'disk.raw', { path: 'moved' }, 'checksum mismatch'],
  [6, 'disk.raw', { url: 'file:///etc/shadow' }, 'image refused'],
  [7, 'disk.raw', { volumes: [{ ...VOLUME, name: 'data' }] }, 'image refused'],
])(
  'rejects an invalid image and reports the cause (case %s, %s)',
  async (number, file, change, message) => {
    const uid = want(number, file, change)
    await expect.poll(() => told(uid)?.message).toContain(message)
    expect(told(uid)?.phase).toBe('Failed')

    // A rejected file is not downloaded again.
    const before = served
    await killAgent()
    want(number, file, change)
    await expect.poll(() => told(uid)?.message).toContain(message)
    expect(served > before).toBe(message.includes('answers'))
  },
)
