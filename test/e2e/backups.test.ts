/** A volume's backup with the real programs and restic. */
import { randomBytes } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { askerOf } from '../machines/life.ts'
import { poolDirectory, startEndToEnd } from './cluster.ts'

it('survives a killed coordinator, and restores from the target and its key alone', async () => {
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

  await ask('backup create monday --volume data --no-wait')
  await cluster.coordinator.stop('SIGKILL')
  cluster.coordinator = cluster.startCoordinator()
  await expect.poll(() => ask('backup list'), { interval: 1_000 }).toBeDefined()
  await ask('backup create monday --volume data')
  await ask('volume delete data')
  await ask('backup-target delete nas')

  await ask(`${connect} --key-file ${key} --read-only`)
  const { volume } = await ask('backup restore --all')
  expect(data.equals(await readFile(volume.status.replicas[0].devicePath))).toBe(true)
})
