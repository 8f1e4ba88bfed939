/** The pages that change the whole cluster, against a real coordinator. */
import { execFileSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { startCluster } from '../manifests/cluster.ts'
import { startBrowser } from './browser.ts'
import { signIn, visibleText } from './user.ts'

it('the web console changes a setting, shows a change made with the CLI, and shuts down and starts the cluster', async () => {
  execFileSync(process.execPath, ['console/build.ts'])
  await using cluster = await startCluster()
  await using browser = await startBrowser()
  const { url } = JSON.parse(await cluster.ok('console -o json'))
  const { token } = JSON.parse(
    await cluster.ok('cluster token create --user eve --role admin -o json'),
  )

  const user = await signIn(browser, url, token)
  await user.visit('settings')
  await user.audit('settings')

  const row = user.page.locator('main tr', { hasText: 'replication.heal-after' })
  await user.open('Change', { Value: '5s' }, row)
  await expect.poll(() => visibleText(user.dialog)).toContain('must be a duration')
  await user.fill({ Value: '90m' })
  await user.submit()
  expect(await cluster.ok('export settings')).toContain('replication.heal-after: "1h30m"')
  await cluster.ok('cluster settings set replication.heal-after=3d')
  await expect.poll(() => visibleText(row)).toContain('3d')

  await user.visit('coordinators')
  await user.open('Shut down cluster', { Confirmation: 'shut down' })
  expect(await user.command()).toBe('keelson cluster shutdown --no-power-off')
  expect(await cluster.ok('cluster start --dry-run')).toContain('is not shut down')
  await user.submit()
  expect(await cluster.ok('cluster status')).toContain('The cluster is shut down')
  await expect.poll(() => visibleText(user.page.locator('main'))).toContain('can be powered off')
  await user.audit('cluster-shut-down')
  await user.open('Start cluster')
  await user.submit()
  expect(await cluster.ok('cluster start --dry-run')).toContain('is not shut down')
  expect(user.errors).toEqual([])
})
