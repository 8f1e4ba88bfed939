import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, statSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createLocalRunner, toolPath } from '@keelson/shared/exec'
import { createLogger } from '@keelson/shared/logging'
import { seededRng, systemClock } from '@keelson/shared/runtime'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type Runner, startRunner } from '../../reconcile/index.ts'
import { createImageDriver } from '../../storage/images/index.ts'
import { seedPath } from '../cloud-init/index.ts'
import { createVmTestNode, makeGuestImage, type TestNode } from './index.ts'

const MIB = 2 ** 20
const uid = crypto.randomUUID()
const copy = { uid: '00000000-0000-4000-8000-000000000002', name: 'image-00000001-00000002' }
let directory: string
let host: TestNode
let images: Runner
let server: Server
let content: Buffer

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'keelson-first-boot-'))
  host = await createVmTestNode(directory)

  const place = join(directory, 'image')
  mkdirSync(place)

  const path = join(place, 'guest.qcow2')
  const args = ['convert', '-O', 'qcow2', makeGuestImage(place), path]
  execFileSync('qemu-img', args, { env: { ...process.env, PATH: toolPath() } })
  content = readFileSync(path)
  server = createServer((_, response) => response.end(content)).listen(0, '127.0.0.1')
  await once(server, 'listening')

  const node = {
    runner: createLocalRunner(),
    dataDirectory: directory,
    deviceDirectory: join(directory, 'devices'),
    readUpload: () => Promise.reject(new Error('nothing was uploaded')),
  }

  images = startRunner([(context) => createImageDriver(node, context)], {
    clock: systemClock,
    rng: seededRng(1),
    onChange: () => undefined,
    log: createLogger({ process: 'agent', level: 'silent' }),
  })
})
afterAll(async () => {
  await images.stop()
  server.close()
  await host.stop()
})

function vm(userData: string) {
  const disk = { bus: 'Virtio', isReadOnly: true }
  const files = { 'meta-data': '{"local-hostname": "web"}\n', 'user-data': userData }
  const seed = { ...disk, name: 'cloud-init', volume: `cloud-init.${uid}`, bus: 'Scsi', files }
  const spec = {
    name: 'web',
    isRunning: true,
    restarts: 'Always',
    vcpus: 1,
    memoryBytes: 128 * MIB,
    cpuModel: 'qemu64',
    hugepageSizeBytes: 0,
    cpuIds: [],
    devices: [],
    interfaces: [],
    disks: [{ ...disk, name: 'root', volume: copy.name }, seed],
    stopSeconds: 1,
  }

  return { kind: 'machine', uid, intent: 'Present', spec } as const
}

it('boots a VM from a downloaded image, and runs its cloud-init user data', async () => {
  host.makeVolume(copy.name, { sizeBytes: 32 * MIB })
  const sha256 = createHash('sha256').update(content).digest('hex')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/guest.qcow2`
  const image = { kind: 'image', uid, intent: 'Present', spec: { url, sha256, volumes: [copy] } }
  images.offer([image as never])

  const written = { sizeBytes: 32 * MIB, format: 'qcow2', written: [copy.uid] }
  await expect.poll(() => images.observed()).toMatchObject([{ phase: 'Ready', status: written }])

  const padding = '#'.repeat(30_000)
  host.want(vm(`#!/bin/sh\n${padding}\necho "$(hostname) was told" >/answer\n`))
  await expect.poll(() => host.told(uid)).toMatchObject({ phase: 'Ready' })

  const answer = () => host.ask(uid, 'cat /answer')
  await expect.poll(answer).toBe('web was told')

  const path = seedPath(join(directory, 'devices'), `cloud-init.${uid}`)
  const modes = [path, join(path, '..')].map((one) => statSync(one).mode & 0o777)
  expect(modes).toEqual([0o600, 0o711])

  const before = readFileSync(path)

  // Changed user data does not replace the seed until the next start.
  host.want(vm('#!/bin/sh\n'))
  await expect.poll(() => host.told(uid)).toMatchObject({ phase: 'Ready' })
  expect(host.told(uid)?.message).not.toContain('at the next start')
  expect(readFileSync(path)).toEqual(before)
})
