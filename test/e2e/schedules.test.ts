/** Schedules with the real programs and restic, up to the loss of the coordinator's data. */
import { randomBytes } from 'node:crypto'
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { poolDirectory, startEndToEnd } from './cluster.ts'

it('schedules back up a volume and test its restore, and the cluster state can be restored from the backup target', async () => {
  await using cluster = await startEndToEnd()
  const path = (name: string): string => join(cluster.directory, name)

  async function ok(line: string): Promise<string> {
    const { code, stderr, stdout } = await cluster.keelson(...line.split(' '))
    expect(code, `${line}\n${stderr}`).toBe(0)
    return stdout
  }

  await ok(
    `pool create local --node e2e --kind FILE_THIN --path ${await poolDirectory(cluster, 'pool')}`,
  )

  const { volume } = JSON.parse(await ok('volume create data --size 4MiB -o json'))
  await writeFile(volume.status.replicas[0].devicePath, randomBytes(2 ** 20), { flush: true })
  await ok(`backup-target create nas --location ${path('nas')} --save-key ${path('nas.key')}`)
  expect(await ok('backup status --at-risk')).toMatch(/volume\/data +- +Missing/)

  for (const action of ['backup', 'restore-test', 'cluster-backup']) {
    const keep = action === 'restore-test' ? 0 : 1
    await ok(
      `schedule create ${action} --action ${action} --cron @daily --suspend --target nas --keep-last ${keep}`,
    )
    expect(await ok(`schedule run ${action} --timeout 5m`)).toContain('1 succeeded, 0 failed')
  }

  await cluster.coordinator.stop()
  await rm(path('coordinator'), { recursive: true })

  const backup = `--from ${path('nas')} --key-file ${path('nas.key')} latest`
  const restore = `restore --data ${path('coordinator')} --archive ${path('agent/archive')} ${backup}`
  expect(await cluster.run('keelson-coordinator', restore.split(' '))).toMatchObject({
    code: 0,
    stderr: '',
  })
  cluster.coordinator = cluster.startCoordinator()
  await expect
    .poll(async () => (await cluster.keelson('cluster', 'status')).stdout, { interval: 2_000 })
    .toMatch(/Last backup: +\d.*Without a backup: +0 of 1.*Last restore: +\d/s)
  expect(await ok('volume list -o name')).toBe('volume/data\n')
})
