/** Opens the console in a browser, as a user with a link. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { type Browser, type BrowserContext, chromium, type Page } from 'playwright-core'

const KEELSON = new URL('../../keelson', import.meta.url).pathname
/** On a busy machine only what hangs takes this long. */
const PATIENCE_MS = 300_000

/** Starts the machine's Chromium; its sandbox needs more than a test may ask of a kernel. */
export function startBrowser(): Promise<Browser> {
  return chromium.launch({ executablePath: '/usr/bin/chromium', args: ['--no-sandbox'] })
}

/** A link that signs in once, as the user of that context of the command line. */
export async function linkFor(config: string): Promise<string> {
  const env = { ...process.env, KEELSON_CONFIG: config }
  const { stdout } = await promisify(execFile)(KEELSON, ['console', '-o', 'json'], { env })
  return JSON.parse(stdout).url
}

/** Goes to an address such as "volumes/db". Unlike `goto`, waits until the old page is gone. */
export async function navigate(page: Page, address: string): Promise<void> {
  await page.evaluate(`new Promise((resolve) => {
    const before = location.hash
    addEventListener('hashchange', () => resolve(), { once: true })
    location.hash = ${JSON.stringify(`#/${address}`)}
    if (location.hash === before) resolve()
  })`)
}

/** Waits until nothing on the page waits for an answer. Its one stream never ends. */
export async function answered(page: Page, waiting = '.wait'): Promise<void> {
  await page.locator('main h1').first().waitFor()
  await page.locator(`main ${waiting}`).first().waitFor({ state: 'detached' })
}

/** Browsers do not know the cluster's own authority. */
export async function newVisitor(
  browser: Browser,
  options: Parameters<Browser['newContext']>[0] = {},
): Promise<BrowserContext> {
  const visitor = await browser.newContext({ ignoreHTTPSErrors: true, ...options })
  visitor.setDefaultTimeout(PATIENCE_MS)
  return visitor
}
