/** The console's notification forms, with a receiver on loopback. */
import { execFileSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { startCluster } from '../manifests/cluster.ts'
import { startWebhook } from '../opentofu/webhook.ts'
import { startBrowser } from './browser.ts'
import { signIn } from './user.ts'

it("never shows a chat webhook's secret URL, and stops using it when the notification target changes to another service", async () => {
  execFileSync(process.execPath, ['console/build.ts'])
  await using webhook = await startWebhook()
  await using cluster = await startCluster()
  await using browser = await startBrowser()
  const { url } = JSON.parse(await cluster.ok('console -o json'))
  const { token } = JSON.parse(
    await cluster.ok('cluster token create --user root --role admin -o json'),
  )

  const user = await signIn(browser, url, token)

  /** Submits the open form, and returns the path that a test message then takes. */
  async function submitAndTest(): Promise<string | undefined> {
    expect(await user.command()).not.toContain('hunter')
    await user.submit()
    expect(await cluster.ok('notification-target test ops -o json')).not.toContain('hunter')
    return webhook.paths.at(-1)
  }

  await user.visit('notifications')
  await user.open('New notification target', {
    Name: 'ops',
    URL: `${webhook.url}/hunter2`,
    Service: 'Discord',
  })
  expect(await submitAndTest()).toBe('/hunter2?wait=true')

  await user.visit('notifications/ops')
  await user.open('Edit', {
    URL: `${webhook.url}/v2/enqueue`,
    Service: 'Pagerduty',
    'Integration key': 'hunter3',
  })
  await user.audit('notification-form')
  expect(await submitAndTest()).toBe('/v2/enqueue')
  expect(user.errors).toEqual([])
})
