/** Lists of the console as people use them: filter, keys, and actions that are tried first. */
import { execFile } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import type { Browser, Locator, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { linkFor, navigate, newVisitor, startBrowser } from './browser.ts'
import { type Demo, startDemo } from './demo.ts'

/** More than one piece of a list, and many more than a screen has. */
const MANY = 300

let demo: Demo
let browser: Browser
let page: Page

beforeAll(async () => {
  ;[demo, browser] = await Promise.all([startDemo(), startBrowser()])

  const visitor = await newVisitor(browser, { viewport: { width: 1440, height: 900 } })
  page = await visitor.newPage()
  await page.goto(await linkFor(demo.config))
  await page.getByRole('navigation', { name: 'Pages' }).waitFor()
})

afterAll(async () => {
  await browser?.close()
  await demo?.[Symbol.asyncDispose]()
})

const open = (address: string): Promise<void> => navigate(page, address)

/** The row of a thing. */
const row = (name: string): Locator =>
  page.getByRole('row').filter({ has: page.getByText(name, { exact: true }) })

const total = () => page.locator('.title .sub').textContent()
const dialog = () => page.getByRole('dialog')

describe('a list', () => {
  it('is filtered while typing, by free text and key:value terms', async () => {
    await open('volumes')
    await row('events').waitFor()
    await page.keyboard.press('/')
    await page.keyboard.type('tenant:atlas')
    await expect.poll(total).toBe('3 of 8')
    await page.keyboard.type(' db-2')
    await expect.poll(total).toBe('1 of 8')
    await page.keyboard.type(' is:lost')
    await page.getByText(/^Unknown filter is:lost\. Available filters: is:unavailable/).waitFor()
    await page.getByRole('button', { name: 'Show all' }).click()
    await expect.poll(total).toBe('8')
    expect(page.url()).toMatch(/#\/volumes$/)
  })

  it('keeps its sort order, filter and selection in the URL', async () => {
    await page.getByRole('button', { name: 'Size' }).click()
    await expect.poll(() => page.getByRole('row').nth(1).textContent()).toContain('events')
    await row('events').click()
    await page.getByRole('heading', { name: 'events', exact: true }).waitFor()
    expect(page.url()).toContain('#/volumes/events?order=-spec.sizeBytes')
    await page.reload()
    await page.getByRole('heading', { name: 'events', exact: true }).waitFor()
    await page.keyboard.press('Escape')
    await expect.poll(() => page.url()).toMatch(/#\/volumes\?order=-spec\.sizeBytes$/)
  })

  it('does not shift its rows while the pointer is over them', async () => {
    await open('volumes?order=meta.name')
    const first = () => page.getByRole('row').nth(1).textContent()
    await expect.poll(first).toContain('atlas-db-1-data')
    await page.getByRole('row').nth(1).hover()
    await demo.keelson('volume create aaa --size 1GiB')
    await expect.poll(total).toBe('9')
    expect(await first()).toContain('atlas-db-1-data')
    await page.getByRole('heading', { name: 'Volumes', exact: true }).hover()
    await expect.poll(first).toContain('aaa')
  })

  it('renders only the visible rows, however long it is', async () => {
    const volumes = Array.from({ length: MANY }, (_, index) => `many-${1000 + index}`)
    const file = join(dirname(demo.config), 'many.yaml')
    const spec = 'spec: {sizeBytes: 1048576, replicas: 1}'
    const text = volumes.map((name) => `kind: Volume\nmeta: {name: ${name}}\n${spec}\n`)
    await writeFile(file, text.join('---\n'))
    await demo.keelson('apply --no-wait -f', file)
    await expect.poll(total).toBe(String(MANY + 9))
    await page.getByRole('grid').focus()
    await page.keyboard.press('End')
    await row(volumes.at(-1)!).waitFor()
    expect(await page.getByRole('row').count()).toBeLessThan(60)
    await page.keyboard.press('Home')
    await row('aaa').waitFor()
  })
})

describe('an action', () => {
  it('that would be refused shows the reason and is disabled', async () => {
    await open('volumes/atlas-db-1-data')
    await page.getByRole('complementary').getByRole('button', { name: 'Delete…' }).click()
    await dialog()
      .getByText(/is used by 1 VM: atlas\/atlas-db-1/)
      .waitFor()

    const button = dialog().getByRole('button', { name: 'Delete' })
    expect(await button.getAttribute('aria-disabled')).toBe('true')
    await page.keyboard.press('Escape')
    await dialog().waitFor({ state: 'detached' })
  })

  it('on several selected rows runs only after a typed confirmation', async () => {
    await open('volumes?q=many-129&order=meta.name')
    await row('many-1290').waitFor()
    for (const key of ['j', 'x', 'j', 'x']) await page.keyboard.press(key)
    const tray = page.getByRole('region', { name: 'Selected' })
    await tray.getByText('2 volumes').waitFor()
    await tray.getByRole('button', { name: 'Delete…' }).click()

    const button = dialog().getByRole('button', { name: 'Delete 2 volumes' })
    expect(await button.getAttribute('aria-disabled')).toBe('true')
    await dialog().getByRole('textbox').fill('2')
    await button.click()
    await dialog().getByText('is deleted').first().waitFor()
    await dialog().getByRole('button', { name: 'Close' }).click()
    await tray.waitFor({ state: 'detached' })
    await expect.poll(total).toBe(`8 of ${MANY + 7}`)
    expect(await demo.keelson('volume list --match=many-129 -o name')).not.toContain('many-1290')
  })

  it("shows a new volume's placement before creating it", async () => {
    await open('volumes')
    await page.getByRole('button', { name: 'New volume…' }).click()
    await dialog().getByLabel('Name').fill('fresh')
    await dialog()
      .getByText(/^fresh: 3 × 10 GiB on sim-/)
      .waitFor()
    await dialog().getByLabel('Size').fill('900TiB')
    await dialog()
      .getByText(/cannot be placed/)
      .waitFor()
    expect(await demo.keelson('volume list -o name')).not.toContain('fresh')
    await dialog().getByLabel('Size').fill('2GiB')
    await dialog()
      .getByText(/^fresh: 3 × 2 GiB on sim-/)
      .waitFor()
    await dialog().getByRole('button', { name: 'Create volume' }).click()
    await dialog().getByRole('link', { name: 'Show it' }).click()
    await page.getByRole('heading', { name: 'fresh', exact: true }).waitFor()
  })
})

it('"make demo-data" adds its sample resources only once, and "keelson cluster status" counts them', async () => {
  const addExamples = () =>
    promisify(execFile)('make', ['demo-data', `DATA=${dirname(demo.config)}`])

  const counts = async () => JSON.parse(await demo.keelson('cluster status -o json')).status.counts
  expect(await counts()).toMatchObject({ vms: '7', networks: '2', tenants: '3' })
  await addExamples()
  expect((await addExamples()).stdout).not.toMatch(/ (created|changed|updated)/)
  expect(await counts()).toMatchObject({
    vms: '12',
    'vms.running': '12',
    networks: '4',
    tenants: '5',
  })
  await open('volumes?q=shop')
  await row('shop-db-root').waitFor()
})
