import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { enlargeTable, readConnectionLimits } from './table.ts'

it.each([
  { gib: 8, before: 262_144, after: 1_048_576, buckets: 1_048_576, port: 32_768 },
  { gib: 512, before: 262_144, after: 2_097_152, buckets: 2_097_152, port: 65_536 },
  { gib: 512, before: 8_388_608, after: 8_388_608, buckets: 262_144, port: 262_144 },
  { gib: 512, before: 0, after: 0, buckets: 262_144, port: 65_536 },
])('a conntrack table of $before entries has $after on a node with $gib GiB', async (row) => {
  const root = await mkdtemp(join(tmpdir(), 'keelson-conntrack-'))
  onTestFinished(() => rm(root, { recursive: true }))

  const directory = join(root, 'proc/sys/net/netfilter')
  const files = ['max', 'buckets'].map((name) => join(directory, `nf_conntrack_${name}`))
  await mkdir(directory, { recursive: true })
  await writeFile(files[0]!, `${row.before}\n`)
  await writeFile(files[1]!, '262144\n')

  await enlargeTable(root, row.gib * 2 ** 30)

  const values = await Promise.all(files.map((file) => readFile(file, 'utf8')))
  expect(values.map(Number)).toEqual([row.after, row.buckets])
  expect(await readConnectionLimits(root)).toEqual({ port: row.port, router: 4 * row.port })
})
