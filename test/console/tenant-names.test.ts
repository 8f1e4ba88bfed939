/** Two tenants with the same names, in the web console. */
import { execFileSync } from 'node:child_process'
import type { Locator, Page } from 'playwright-core'
import { expect, it } from 'vitest'
import { startCluster } from '../manifests/cluster.ts'
import { newVisitor, startBrowser } from './browser.ts'

async function create(
  page: Page,
  list: string,
  title: string,
  fields: Readonly<Record<string, string>>,
  choose?: (dialog: Locator) => Promise<void>,
): Promise<void> {
  await page.goto(new URL(`/#/${list}`, page.url()).href)
  await page.getByRole('button', { name: `${title}…` }).click()
  const dialog = page.getByRole('dialog')
  await choose?.(dialog)
  for (const [label, value] of Object.entries(fields))
    await dialog.getByLabel(new RegExp(`^${label}`)).fill(value)
  await dialog.getByText(new RegExp(`^${fields.Name}: `)).waitFor()
  await dialog.getByRole('button', { name: title }).click()
  await dialog.getByRole('link', { name: 'Show it' }).click()
  await page.getByRole('heading', { name: fields.Name!, exact: true }).waitFor()
}

it('two tenants each create web, lan and data, and the administrator tells them apart', async () => {
  execFileSync(process.execPath, ['console/build.ts'])
  await using cluster = await startCluster()
  await using browser = await startBrowser()
  async function signIn(token?: string): Promise<Page> {
    const visitor = await newVisitor(browser, { viewport: { width: 1440, height: 900 } })
    const page = await visitor.newPage()
    await page.goto(JSON.parse(await cluster.ok('console -o json', undefined, token)).url)
    await page.getByRole('navigation', { name: 'Pages' }).waitFor()
    return page
  }
  await cluster.ok('pool create local --node sim-a-01 --kind FILE_THIN --path /pool')
  for (const tenant of ['shop', 'bank']) {
    await cluster.ok(`tenant create ${tenant}`)
    const line = `cluster token create --user ada --role admin --tenant ${tenant} -o json`
    await using page = await signIn(JSON.parse(await cluster.ok(line)).token)
    await create(page, 'networks', 'New network', { Name: 'lan' })
    await create(page, 'volumes', 'New volume', { Replicas: '1', Name: 'data' })
    await create(
      page,
      'machines',
      'New VM',
      {
        Replicas: '1',
        Name: 'web',
      },
      async (dialog) => {
        await dialog.getByLabel('Boot from').selectOption('Empty disk')
        await dialog.getByRole('checkbox', { name: /^lan / }).check()
        await dialog.getByRole('button', { name: 'Add disk' }).click()
        await dialog.getByLabel('Volume', { exact: true }).selectOption('data')
      },
    )
    await expect
      .poll(async () => (await cluster.show('vm', `${tenant}/web`)).status)
      .toMatchObject({ phase: 'VIRTUAL_MACHINE_PHASE_RUNNING', node: 'sim-a-01' })
  }

  const page = await signIn()
  await page.goto(new URL('/#/machines', page.url()).href)
  await page.getByRole('row').getByText('bank/web', { exact: true }).click()
  for (const name of ['bank/data', 'bank/web', 'bank/lan']) {
    await page.getByRole('main').getByRole('link', { name, exact: true }).first().click()
    await page.getByRole('heading', { name, exact: true }).waitFor()
  }
})
