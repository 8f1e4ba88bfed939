/** Two tenants with the same names, in the web console. */
import { execFileSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { startCluster } from '../manifests/cluster.ts'
import { startBrowser } from './browser.ts'
import { press } from './keyboard.ts'
import { signIn, type User } from './user.ts'

/** Submits the open form, and follows its link to the new resource. */
async function createAs(user: User, name: string): Promise<void> {
  await user.fill({ Name: name })
  await user.command()
  await user.page.keyboard.press('Enter')
  await press(user.dialog.getByRole('link', { name: 'Show it' }))
  await user.page.getByRole('heading', { name, exact: true }).waitFor()
}

it('two tenants create resources with the same names, and the administrator can tell them apart', async () => {
  execFileSync(process.execPath, ['console/build.ts'])
  await using cluster = await startCluster()
  await using browser = await startBrowser()
  const { url } = JSON.parse(await cluster.ok('console -o json'))

  async function signInWith(flags: string): Promise<User> {
    const { token } = JSON.parse(
      await cluster.ok(`cluster token create --role admin -o json ${flags}`),
    )

    return signIn(browser, url, token)
  }

  await cluster.ok('pool create local --node sim-a-01 --kind FILE_THIN --path /pool')

  for (const tenant of ['shop', 'bank']) {
    await cluster.ok(`tenant create ${tenant}`)
    const user = await signInWith(`--user ada --tenant ${tenant}`)
    await user.open('New network')
    await createAs(user, 'lan')
    await user.visit('volumes')
    await user.open('New volume', { Replicas: '1' })
    await createAs(user, 'data')
    await user.visit('machines')
    await user.open('New VM', {
      'Boot from': 'Empty disk',
      Replicas: '1',
      'lan (10.1.0.0/24)': true,
    })
    await press(user.dialog.getByRole('button', { name: 'Add disk' }))
    await user.fill({ Volume: 'data' })
    await createAs(user, 'web')
    await user.page.close()
    await expect
      .poll(async () => (await cluster.show('vm', `${tenant}/web`)).status)
      .toMatchObject({ phase: 'VIRTUAL_MACHINE_PHASE_RUNNING', node: 'sim-a-01' })
  }

  const admin = await signInWith('--user root')
  const { page, visit } = admin
  await visit('tenants')
  await admin.open('New tenant', { Name: 'shop-web' })
  await admin.dialog.getByText('the hyphen makes "shop-web" a child of "shop"').waitFor()
  await admin.fill({ Parent: 'shop' })
  expect(await admin.command()).toBe('keelson tenant create shop-web --parent shop')
  await admin.submit()

  await visit('machines')
  await page.getByRole('row').getByText('bank/web', { exact: true }).click()

  for (const name of ['bank/data', 'bank/web', 'bank/lan']) {
    await page.getByRole('main').getByRole('link', { name, exact: true }).first().click()
    await page.getByRole('heading', { name, exact: true }).waitFor()
  }
})
