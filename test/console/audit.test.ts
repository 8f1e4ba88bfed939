/** The audit log of a real coordinator, in the CLI and the console. */
import { execFileSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { startCluster } from '../manifests/cluster.ts'
import { startBrowser } from './browser.ts'
import { signIn, visibleText } from './user.ts'

it('the audit log page lists, filters and paginates its entries', async () => {
  execFileSync(process.execPath, ['console/build.ts'])
  await using cluster = await startCluster()
  await using browser = await startBrowser()
  const { url } = JSON.parse(await cluster.ok('console -o json'))
  const { token } = JSON.parse(
    await cluster.ok('cluster token create --user eve --role viewer -o json'),
  )

  await expect(cluster.ok('node cordon missing')).rejects.toThrow()

  const user = await signIn(browser, url, token)
  expect(await cluster.ok('audit list --actor eve --since 1h')).toMatch(
    /^TIME.*\n.* user\/eve .* 127\.0\.0\.1 +SignIn .* Succeeded\s*$/,
  )

  const rows = (): Promise<string> => visibleText(user.page.locator('main tbody tr'))
  await user.visit('audit')
  await expect.poll(rows).toMatch(/SignIn.*CreateUserToken.*role=viewer.*Enroll/s)
  await user.audit('audit')
  await user.page.getByLabel('Outcome').selectOption('Failed')
  await expect.poll(rows).toMatch(/^(?!.*SignIn).*missing.*NOT_FOUND/s)
  await user.page.getByLabel('Actor').fill('nobody')
  await user.page.getByText('No entries match.').waitFor()

  const { entries } = JSON.parse(await cluster.ok('audit list --method signin --limit 1 -o json'))
  await user.visit(`audit?before=${entries[0].sequence}`)
  await expect.poll(rows).toMatch(/^(?!.*user\/eve).*CreateUserToken/s)
  await user.page.getByRole('button', { name: 'Newest' }).click()
  await expect.poll(rows).toContain('user/eve')
  expect(user.errors).toEqual([])
})
