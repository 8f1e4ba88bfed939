/** A real agent loses its data directory and its devices, and its pool's disk is mounted late. */
import { readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { execute, poolDirectory, startEndToEnd } from './cluster.ts'

async function run(program: string, ...args: string[]): Promise<void> {
  expect(await execute(program, args, {})).toMatchObject({ code: 0 })
}

it('a reinstalled node rejoins under its name, does not write to its unmounted pool, and serves the old data once the pool is mounted', async () => {
  await using cluster = await startEndToEnd()
  const { directory, keelson, node } = cluster
  const pool = await poolDirectory(cluster, 'pool')
  const disk = await poolDirectory(cluster, 'disk')
  const mount = (): Promise<void> => run('/usr/bin/mount', '--bind', disk, pool)

  await using cleanup = new AsyncDisposableStack()
  cleanup.defer(async () => {
    await cluster.agent.stop()
    await cluster.detachLoops(pool)
    await execute('/usr/bin/umount', ['--lazy', pool], {})
  })

  await mount()
  await keelson('pool', 'create', 'data', '--node', node, '--kind', 'FILE_THIN', '--path', pool)
  await keelson('volume', 'create', 'only', '--size', '8MiB')

  async function device(): Promise<string> {
    const { volume } = (await keelson('volume', 'show', 'only', '-o', 'json')).json()
    return volume.status.replicas[0].devicePath
  }

  await writeFile(await device(), 'precious', { flag: 'r+', flush: true })

  await cluster.agent.stop()
  expect(await cluster.detachLoops(pool)).toBe(1)
  await run('/usr/bin/umount', '--lazy', pool)
  await rm(join(directory, 'agent'), { recursive: true })
  await keelson('node', 'revoke', node)

  const created = await keelson('cluster', 'join-token', 'create', '--node', node, '-o', 'json')
  await writeFile(join(directory, 'token'), created.json().token)
  cluster.agent = cluster.startAgent()

  const pools = async (): Promise<string> => (await keelson('pool', 'list')).stdout
  await expect.poll(pools, { interval: 2_000 }).toContain('Failed')
  expect((await keelson('volume', 'create', 'new', '--size', '8MiB')).code).not.toBe(0)
  expect(await readdir(pool)).toEqual([])

  await mount()

  const contents = async (): Promise<string> =>
    (await readFile(await device())).toString('utf8', 0, 8)

  await expect.poll(contents, { interval: 2_000 }).toBe('precious')
})
