/** The forms that change a running VM's storage, and migrate it with its local disk. */
import { execFileSync } from 'node:child_process'
import { expect, it, onTestFinished } from 'vitest'
import { startCluster } from '../manifests/cluster.ts'
import { startBrowser } from './browser.ts'
import { dryRunCopied } from './copied-command.ts'
import { signIn, visibleText } from './user.ts'

it('moves a disk to another pool, and then with its VM to another node', async () => {
  execFileSync(process.execPath, ['console/build.ts'])
  await using cluster = await startCluster()
  const browser = await startBrowser()
  onTestFinished(() => browser.close())

  for (const line of [
    'pool create slow --node sim-a-01 --kind FILE_THIN --path /srv/slow',
    'pool create fast --node sim-a-01 --kind FILE_THIN --path /srv/fast',
    'pool create fast --node sim-b-01 --kind FILE_THIN --path /srv/fast',
    'volume create data --size 1GiB --replicas 1 --pool slow',
    'snapshot create saved --volume data',
    'vm create web --cpu 1 --memory 1GiB --volume data',
  ]) {
    await cluster.ok(line)
  }

  const { url } = JSON.parse(await cluster.ok('console -o json'))
  const { token } = JSON.parse(
    await cluster.ok('cluster token create --user ada --role admin -o json'),
  )

  const admin = await signIn(browser, url, token)

  async function submitAndExpect(node: string): Promise<void> {
    await dryRunCopied(cluster, await admin.command())
    await admin.submit()
    await expect
      .poll(() => cluster.ok('operation list'), { interval: 500 })
      .not.toContain('Running')
    expect((await cluster.show('volume', 'data')).status.replicas).toContainEqual(
      expect.objectContaining({ node, pool: 'fast' }),
    )
    expect((await cluster.show('vm', 'web')).status.node).toBe(node)
  }

  await admin.visit('volumes/data')
  await admin.showMore()
  await admin.open('Change storage', { Pool: 'fast', Nodes: 'sim-a-01' })
  await expect.poll(() => visibleText(admin.dialog)).toMatch(/stay in their pool.*: saved/)
  await admin.audit('change-storage')
  await admin.fill({ 'Leave snapshots in the old pool, and delete scheduled ones': true })
  await submitAndExpect('sim-a-01')

  await admin.visit('machines/web')
  await admin.open('Migrate', { 'Copy single-replica disks to the target': true })
  await submitAndExpect('sim-b-01')
  expect(admin.errors).toEqual([])
})
