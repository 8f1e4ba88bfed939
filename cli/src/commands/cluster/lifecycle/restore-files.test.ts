import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { freePort } from '@keelson/shared/testing'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { createFakeCluster, type FakeCluster } from '../../../testing/index.ts'

let cluster: FakeCluster

beforeAll(async () => {
  cluster = await createFakeCluster()
  await writeFile(join(cluster.directory, 'bad'), 'keelson-archive-key-1:c1:abc\n')
})
afterAll(() => cluster.close())

it.each([
  ['--key-file @bad', /bad is not an archive key/],
  ['@bad', /bad is not a backup/],
  ['--key-file @', /it is a directory/],
  ['--archive @', /node cannot be read/],
])('refuses %s before it contacts a server', async (line, problem) => {
  const words = line.split(' ').map((word) => word.replace('@', `${cluster.directory}/`))
  const unreachable = `ssh://127.0.0.1:${await freePort()}`

  const { code, stderr } = await cluster.run(['cluster', 'restore', unreachable, ...words])
  expect([code > 0, stderr]).toEqual([true, expect.stringMatching(problem)])
})
