/** A nightly script reuses its names, with the real programs and real data. */
import { randomBytes } from 'node:crypto'
import { readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { askerOf } from '../machines/life.ts'
import { until } from '../programs/index.ts'
import { type EndToEnd, poolDirectory, type Ran, startEndToEnd } from './cluster.ts'

const SIZE_BYTES = 4 * 2 ** 20

let cluster: EndToEnd
const ask = askerOf((...args) => cluster.keelson(...args, '--timeout', '4m'))
const run = (line: string): Promise<Ran> => cluster.keelson(...line.split(' '))

async function deviceOf(volume: string): Promise<string> {
  return (await ask(`volume show ${volume}`)).volume.status.replicas[0].devicePath
}

async function fill(volume: string): Promise<Buffer> {
  const data = randomBytes(SIZE_BYTES)
  await writeFile(await deviceOf(volume), data, { flag: 'r+', flush: true })
  return data
}

async function expectData(volume: string, data: Buffer): Promise<void> {
  expect(data.equals(await readFile(await deviceOf(volume))), volume).toBe(true)
}

async function expectNameInUse(line: string): Promise<void> {
  const stderr = expect.stringMatching(/already exists, created \d+[sm] ago/)
  expect(await run(line), line).toMatchObject({ code: 6, stderr })
}

beforeAll(async () => {
  cluster = await startEndToEnd()
  const pool = await poolDirectory(cluster, 'pool')
  await ask(`pool create main --node ${cluster.node} --kind FILE_THIN --path ${pool}`)
  await ask('volume create db --size 4MiB')
  await until("the node's capabilities", async () => {
    const { node } = await ask(`node show ${cluster.node}`)
    return node.status.capabilities.includes('image') || undefined
  })
})
afterAll(() => cluster?.[Symbol.asyncDispose]())

it('only its request ID repeats a copy, which keeps the data of the first time', async () => {
  const lines = [
    'snapshot create nightly --volume db',
    'snapshot restore nightly --name restored',
    'volume clone db --name report',
    'image create template --from-volume db',
  ]

  const monday = await fill('db')
  for (const [index, line] of lines.entries()) await ask(`${line} --request-id monday-${index}`)
  await ask('volume create from-image --image template')

  const tuesday = await fill('db')
  for (const [index, line] of lines.entries()) {
    await expectNameInUse(line)
    await expectNameInUse(`${line} --request-id tuesday-${index}`)
    await ask(`${line} --request-id monday-${index}`)
  }

  for (const volume of ['restored', 'report', 'from-image']) await expectData(volume, monday)

  await ask('volume create from-image --image template')
  await ask('image delete template')
  await ask('image create template --from-volume db')
  await expectNameInUse('volume create from-image --image template')

  await ask('volume create from-new-image --image template')
  await expectData('from-new-image', tuesday)
})

it('a repeated upload is refused, unless it brings back a file that the coordinator lost', async () => {
  const [file, store] = ['disk.raw', 'coordinator/images'].map((one) =>
    join(cluster.directory, one),
  )

  const disk = randomBytes(SIZE_BYTES)
  // The boot signature, without which a raw image is refused.
  disk.writeUInt16BE(0x55aa, 510)
  await writeFile(file!, disk)

  const create = `image create uploaded --from ${file}`
  const { sha256 } = (await ask(create)).image.spec
  await expectNameInUse(create)

  await rm(join(store!, sha256))
  expect(await run(create)).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('stored again'),
  })
  expect(await readdir(store!)).toContain(sha256)
})
