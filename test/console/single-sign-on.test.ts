/** Both flows with the real programs and oidc-provider, in Chromium. */
import { execFileSync } from 'node:child_process'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type Programs, startPrograms } from '../oidc/programs.ts'
import { startProvider, type TestProvider } from '../oidc/provider.ts'
import { newVisitor, startBrowser } from './browser.ts'

const resources = new AsyncDisposableStack()
let programs: Programs
let provider: TestProvider
let browser: Browser

beforeAll(async () => {
  execFileSync(process.execPath, ['console/build.ts'])
  programs = resources.use(await startPrograms())
  provider = resources.use(await startProvider([programs.origin]))
  browser = resources.use(await startBrowser())
  await programs.keelson(...provider.setCommand)
})
afterAll(() => resources.disposeAsync())

async function open(url: string): Promise<Page> {
  const visitor = await newVisitor(browser)
  // The provider's pages load a font from the internet.
  await visitor.route(
    ({ origin }) => origin !== programs.origin && origin !== provider.issuer,
    (route) => route.abort(),
  )

  const page = await visitor.newPage()
  await page.goto(url)
  return page
}

function press(page: Page, name: string): Promise<void> {
  return page.getByRole('button', { name, exact: true }).click()
}

async function authenticate(page: Page, user: string): Promise<void> {
  await page.locator('[name=login]').fill(user)
  await page.locator('[name=password]').fill('any')
  await press(page, 'Sign-in')
  await press(page, 'Continue')
}

it('returns to the requested page after sign-in, and signs in again after the session is revoked', async () => {
  await using page = await open(`${programs.origin}/#/tokens`)
  await press(page, 'Continue with single sign-on')
  await authenticate(page, 'ada')

  const session = page.getByRole('row', { name: 'single sign-on session' }).locator('code')
  const id = (await session.textContent())!
  await page.getByText(provider.issuer).waitFor()
  expect(page.url()).toBe(`${programs.origin}/#/tokens`)
  await programs.keelson('cluster', 'token', 'delete', id)
  await press(page, 'Continue with single sign-on')
  expect(await session.textContent()).not.toBe(id)
})

it('explains why a user without a matching group has no access', async () => {
  await using page = await open(programs.origin)
  await press(page, 'Continue with single sign-on')
  await authenticate(page, 'eve')
  expect(await page.getByRole('alert').textContent()).toContain('no group of "oidc:eve" grants')
  expect(page.url()).not.toContain('code=')
})

it('lets the user approve a "keelson login" in the browser', async () => {
  await programs.login(async (link) => {
    const page = await open(link)
    await page.getByText('Confirm Device').waitFor()
    await press(page, 'Continue')
    await authenticate(page, 'ada')
  })
  expect(await programs.keelson('whoami', '-o', 'name')).toBe('oidc:ada\n')
})

it('keeps the OIDC client secret when the groups are changed in the web console', async () => {
  await using page = await open(`${programs.origin}/#/tokens`)
  await press(page, 'Continue with single sign-on')
  await authenticate(page, 'ada')

  await press(page, 'Configure…')
  await press(page, 'Add group')
  await page.getByLabel('Group', { exact: true }).last().fill('auditors')
  await press(page, 'Save')
  await press(page, 'Close')

  const shown = JSON.parse(await programs.keelson('cluster', 'oidc', 'show', '-o', 'json'))
  expect(shown.hasClientSecret).toBe(true)
  expect(shown.settings.groups).toMatchObject([{ name: 'ops' }, { name: 'auditors' }])
})
