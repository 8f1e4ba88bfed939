/** The web console keeps nothing of a session after its end. */
import { execFileSync } from 'node:child_process'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { startCluster } from '../manifests/cluster.ts'
import { navigate, startBrowser } from './browser.ts'
import { signIn, type User } from './user.ts'

/** Only the tenant "zebra" has these names. */
const SECRETS = /zebra|payroll/

const resources = new AsyncDisposableStack()
let cluster: Awaited<ReturnType<typeof startCluster>>
let browser: Browser
let url: string

beforeAll(async () => {
  execFileSync(process.execPath, ['console/build.ts'])
  cluster = resources.use(await startCluster())
  browser = resources.use(await startBrowser())
  url = new URL('/', JSON.parse(await cluster.ok('console -o json')).url).href

  await cluster.ok('pool create local --node sim-a-01 --kind FILE_THIN --path /pool')
  for (const tenant of ['zebra', 'acme']) await cluster.ok(`tenant create ${tenant}`)
  await cluster.ok('volume create payroll --tenant zebra --size 1GiB --replicas 1')
})
afterAll(() => resources.disposeAsync())

async function tokenOf(tenant: string): Promise<string> {
  const line = `cluster token create --user ada --role admin --tenant ${tenant} -o json`
  return JSON.parse(await cluster.ok(line)).token
}

/** Two tabs of "zebra": one on its tenant page, and one with a dialog open on its volume. */
async function openTabs(token: string): Promise<{ user: User; tabs: readonly [Page, Page] }> {
  const user = await signIn(browser, url, token)
  await user.visit('tenants/zebra')

  const other = await user.page.context().newPage()
  await other.goto(`${url}#/volumes/payroll?q=payroll`)
  await other.locator('button:text-is("Delete…")').first().click()
  await other.locator('dialog').getByText('payroll').first().waitFor()

  const tabs = [user.page, other] as const
  for (const tab of tabs) {
    await tab.evaluate('window.kept = localStorage.kept = sessionStorage.kept = "payroll"')
  }

  return { user, tabs }
}

/** All that the tab shows or stores. */
function contentsOf(tab: Page): Promise<string> {
  return tab.evaluate(`JSON.stringify([
    document.documentElement.outerHTML, location.href, { ...localStorage }, { ...sessionStorage },
  ])`)
}

async function expectNewDocument(tab: Page, text: string): Promise<void> {
  await tab.getByText(text, { exact: true }).first().waitFor()
  expect(await contentsOf(tab)).not.toMatch(SECRETS)
  expect(await tab.evaluate('window.kept')).toBeUndefined()
}

/** No new document can be loaded yet. */
async function expectSignedOut(tab: Page): Promise<void> {
  await tab.getByRole('heading', { name: 'You are signed out' }).waitFor()
  expect(await contentsOf(tab)).not.toMatch(SECRETS)
}

/** The HTTP status of a call with whatever cookies the browser has. */
function statusOfCall(tab: Page): Promise<number> {
  return tab.evaluate(`fetch('/keelson.v1.ClusterService/GetIdentity', {
    method: 'POST', headers: { 'content-type': 'application/json' }, body: '{}',
  }).then(({ status }) => status)`)
}

it('shows the next user nothing of the last one, in any tab', async () => {
  const token = await tokenOf('zebra')
  const { tabs, user } = await openTabs(token)
  await using _ = user.page.context()
  await user.page.getByRole('button', { name: 'Light or dark' }).click()
  await user.page.getByRole('button', { name: 'Sign out' }).click()

  for (const tab of tabs) await expectNewDocument(tab, 'Or a token')
  expect(await user.page.evaluate('({ ...localStorage })')).toEqual({ 'keelson.theme': 'dark' })

  const { userTokens } = JSON.parse(await cluster.ok('cluster token list -o json'))
  expect(userTokens).not.toContainEqual(expect.objectContaining({ parentId: token.split('.')[1] }))

  await user.page.getByLabel('Or a token').fill(await tokenOf('acme'))
  await user.page.keyboard.press('Enter')
  for (const tab of tabs) await expectNewDocument(tab, 'ada of acme')

  await navigate(user.page, 'tenants/zebra')
  await user.page.getByText('tenant "zebra" does not exist').first().waitFor()
  expect(await contentsOf(user.page)).not.toContain('payroll')
  expect(user.errors).toEqual([])
})

it('keeps nothing when the session is revoked', async () => {
  const token = await tokenOf('zebra')
  const { tabs, user } = await openTabs(token)
  await using _ = user.page.context()
  await cluster.ok(`cluster token delete ${token.split('.')[1]}`)

  for (const tab of tabs) await expectNewDocument(tab, 'Or a token')
})

it('keeps nothing when the session expires, without being told by a coordinator', async () => {
  const { tabs, user } = await openTabs(await tokenOf('zebra'))
  await using context = user.page.context()
  const cookies = await context.cookies()
  const [one, other] = cookies.map(({ expires }) => expires)
  expect(Math.abs(one! - other!)).toBeLessThan(60)

  await context.setOffline(true)
  await context.addCookies(
    cookies.map((cookie) => ({ ...cookie, expires: Date.now() / 1_000 + 1 })),
  )

  for (const tab of tabs) await expectSignedOut(tab)
})

it('keeps nothing when another user signs in without a sign-out', async () => {
  const { tabs, user } = await openTabs(await tokenOf('zebra'))
  await using context = user.page.context()
  const third = await context.newPage()

  // A refused sign-in ends nothing.
  await third.goto(`${url}#/sign-in/used`)
  await third.getByRole('alert').waitFor()
  expect(await statusOfCall(user.page)).toBe(200)

  await third.getByLabel('Or a token').fill(await tokenOf('acme'))
  await third.keyboard.press('Enter')
  for (const tab of tabs) await expectNewDocument(tab, 'ada of acme')
})

it('stays signed out after a sign-out that no coordinator has heard of', async () => {
  const { tabs, user } = await openTabs(await tokenOf('zebra'))
  await using context = user.page.context()
  await context.setOffline(true)
  await user.page.getByRole('button', { name: 'Sign out' }).click()

  for (const tab of tabs) await expectSignedOut(tab)

  await context.setOffline(false)
  for (const tab of tabs) await expectNewDocument(tab, 'Or a token')

  // The browser still has the session cookie, and the coordinator still has its token.
  const [cookie, ...others] = await context.cookies()
  expect([cookie?.httpOnly, others]).toEqual([true, []])
  expect(await cluster.ok('cluster token list')).toContain(cookie!.value.split('.')[1])
  expect(await statusOfCall(user.page)).toBe(401)
})
