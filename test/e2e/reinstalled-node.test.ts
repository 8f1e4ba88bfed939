/** A real agent loses its data directory and its devices, and keeps its pool. */
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { poolDirectory, startEndToEnd } from './cluster.ts'

it('rejoins under its name and serves the same data', async () => {
  await using cluster = await startEndToEnd()
  const { directory, keelson, node } = cluster
  const pool = await poolDirectory(cluster, 'pool')
  await keelson('pool', 'create', 'data', '--node', node, '--kind', 'FILE_THIN', '--path', pool)
  await keelson('volume', 'create', 'only', '--size', '8MiB')
  async function device(): Promise<string> {
    const { volume } = (await keelson('volume', 'show', 'only', '-o', 'json')).json()
    return volume.status.replicas[0].devicePath
  }
  await writeFile(await device(), 'precious', { flag: 'r+', flush: true })

  await cluster.agent.stop()
  expect(await cluster.detachLoops(pool)).toBe(1)
  await rm(join(directory, 'agent'), { recursive: true })
  await keelson('node', 'revoke', node)
  const created = await keelson('cluster', 'join-token', 'create', '--node', node, '-o', 'json')
  await writeFile(join(directory, 'token'), created.json().token)
  cluster.agent = cluster.startAgent()

  const contents = async (): Promise<string> =>
    (await readFile(await device())).toString('utf8', 0, 8)
  await expect.poll(contents, { interval: 2_000 }).toBe('precious')
})
