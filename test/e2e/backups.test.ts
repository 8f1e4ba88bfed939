/** Backups and restores with the real programs and restic. */
import { randomBytes } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { askerOf } from '../machines/life.ts'
import { poolDirectory, startEndToEnd } from './cluster.ts'

it('a backup survives a killed coordinator, and can be restored with only the backup target and its key', async () => {
  await using cluster = await startEndToEnd()
  const ask = askerOf((...args) => cluster.keelson(...args, '--timeout', '4m'))
  const key = join(cluster.directory, 'key')
  const connect = `backup-target create nas --location ${join(cluster.directory, 'nas')}`
  const pool = await poolDirectory(cluster, 'pool')
  await ask(`pool create main --node ${cluster.node} --kind FILE_THIN --path ${pool}`)
  await ask(`${connect} --save-key ${key}`)
  expect(await cluster.keelson('backup', 'status')).toMatchObject({
    code: 0,
    stdout: '',
    stderr: 'no VMs or volumes\n',
  })

  const data = randomBytes(4 * 2 ** 20)
  const created = await ask('volume create data --size 4MiB')
  await writeFile(created.volume.status.replicas[0].devicePath, data, { flag: 'r+', flush: true })

  await ask('backup create monday --volume data --request-id monday --no-wait')
  await cluster.coordinator.stop('SIGKILL')
  cluster.coordinator = cluster.startCoordinator()
  await expect.poll(() => ask('backup list'), { interval: 1_000 }).toBeDefined()
  await ask('backup create monday --volume data --request-id monday')
  await ask('volume delete data')
  await ask('backup-target delete nas')

  await ask(`${connect} --key-file ${key} --read-only`)

  const { volume } = await ask('backup restore --all')
  expect(data.equals(await readFile(volume.status.replicas[0].devicePath))).toBe(true)
})

it("a restore overwrites a stopped VM's disk that has grown since the backup, and takes a snapshot that can undo it", async () => {
  await using cluster = await startEndToEnd()
  const ask = askerOf((...args) => cluster.keelson(...args, '--timeout', '4m'))
  const path = (name: string): string => join(cluster.directory, name)
  const device = async (): Promise<string> =>
    (await ask('volume show data')).volume.status.replicas[0].devicePath

  const pool = await poolDirectory(cluster, 'pool')
  await ask(`pool create main --node ${cluster.node} --kind FILE_THIN --path ${pool}`)
  await ask(`backup-target create nas --location ${path('nas')} --save-key ${path('key')}`)
  await ask('volume create data --size 4MiB')
  await ask('vm create web --cpu 1 --memory 128MiB --volume data --halted')

  const [monday, tuesday] = [randomBytes(2 ** 20), randomBytes(8 * 2 ** 20)]
  await writeFile(await device(), monday, { flag: 'r+', flush: true })
  await ask('backup create monday --vm web')
  await ask('volume update data --size 8MiB')
  await writeFile(await device(), tuesday, { flag: 'r+', flush: true })

  await ask('backup restore monday --in-place')

  const withZeros = Buffer.concat([monday], tuesday.length)
  expect(withZeros.equals(await readFile(await device()))).toBe(true)

  await ask('vm rollback web web-before-restore')
  expect(tuesday.equals(await readFile(await device()))).toBe(true)
})
