/** A suspension, as the tenant sees it in the web console. */
import { execFileSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { startCluster } from '../manifests/cluster.ts'
import { startBrowser } from './browser.ts'
import { signIn, visibleText } from './user.ts'

it('shows why a tenant is suspended and disables its actions, until the tenant is resumed', async () => {
  execFileSync(process.execPath, ['console/build.ts'])
  await using cluster = await startCluster()
  await using browser = await startBrowser()
  await cluster.ok('tenant create shop')
  await cluster.ok('vm create web --tenant shop --cpu 1 --memory 1GiB')

  const { url } = JSON.parse(await cluster.ok('console -o json'))
  const { token } = JSON.parse(
    await cluster.ok('cluster token create --user ada --role admin --tenant shop -o json'),
  )

  const user = await signIn(browser, url, token)
  const main = user.page.getByRole('main')
  const deletion = main.getByRole('button', { name: 'Delete…' }).first()
  await user.visit('machines/web')
  await user.showMore()

  await cluster.ok('tenant suspend shop --reason unpaid --stop-vms')
  await main.getByText('This VM cannot run').waitFor()
  await expect.poll(() => visibleText(main)).toContain('tenant "shop" is suspended: unpaid')
  expect(await deletion.getAttribute('aria-disabled')).toBe('true')
  await user.audit('suspended-vm')

  await cluster.ok('tenant resume shop')
  await expect.poll(() => deletion.getAttribute('aria-disabled')).toBe('false')
  expect(user.errors).toEqual([])
})
