/** Drives the console's pages and forms as a signed-in user who has only a keyboard. */

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Browser, Locator, Page } from 'playwright-core'
import { expect } from 'vitest'
import { answered, navigate, newVisitor } from './browser.ts'
import { enter, press } from './keyboard.ts'

/** Input by label: text, an option's value, a file's path, or a checkbox's state. */
export type Input = Readonly<Record<string, string | boolean>>

/** A browser session. */
export interface User {
  readonly page: Page
  readonly dialog: Locator
  /** Uncaught errors and violations of the content security policy. */
  readonly errors: readonly string[]
  visit(address: string): Promise<void>
  section(title: string): Locator
  /** Expands the first More button of the page. */
  showMore(): Promise<void>
  /** Opens the form of an action, and fills it in. */
  open(action: string, input?: Input, within?: Locator): Promise<void>
  fill(input: Input, within?: Locator): Promise<void>
  /** Waits for the dry run to pass, and returns the form's CLI command. */
  command(): Promise<string>
  /** Submits and closes the form, and returns the text of its result. */
  submit(confirmation?: string): Promise<string>
  /** Closes the form with Esc. */
  cancel(): Promise<void>
  /** Runs axe. Also saves screenshots if CONSOLE_PICTURES names a directory. */
  audit(name: string): Promise<void>
}

/** The screen of a common phone. */
export const PHONE = { width: 390, height: 844 }
const DESKTOP = { width: 1440, height: 1000 }

const AXE = readFileSync(new URL(import.meta.resolve('axe-core')), 'utf8')
const VIOLATIONS = `axe.run(document.querySelector('dialog') ?? 'main', { resultTypes: ['violations'] })
  .then(({ violations }) => violations.map(({ id, nodes }) => id + ' at ' + nodes[0].html))`

/** Signs in on the sign-in page. */
export async function signIn(browser: Browser, url: string, token: string): Promise<User> {
  const page = await (
    await newVisitor(browser, { viewport: DESKTOP, reducedMotion: 'reduce' })
  ).newPage()

  const errors: string[] = []
  page.on('pageerror', (error) => errors.push(String(error)))
  page.on('console', (message) => {
    if (message.text().includes('Content Security Policy')) errors.push(message.text())
  })
  await page.goto(new URL('/', url).href)
  await enter(page.getByLabel('Or a token'), token)
  await page.keyboard.press('Enter')
  await page.getByRole('navigation', { name: 'Pages' }).waitFor()
  await answered(page)

  const dialog = page.locator('dialog')
  const user: User = {
    page,
    dialog,
    errors,
    async visit(address) {
      await navigate(page, address)
      await answered(page)
    },
    section: (title) => page.locator(`section:has(> header > h2:text-is("${title}"))`),
    showMore: () => press(page.getByRole('button', { name: 'More', exact: true }).first()),
    async open(action, input = {}, within = page.locator('main')) {
      await press(within.locator(`button:text-is("${action}…")`).first())
      await user.fill(input)
    },
    async fill(input, within = dialog) {
      for (const [label, value] of Object.entries(input)) {
        await enter(within.getByLabel(label, { exact: true }).last(), value)
      }
    },
    async command() {
      await expect.poll(() => visibleText(dialog)).toMatch(/^possible$/m)
      return (await dialog.locator('[data-command]').getAttribute('data-command')) ?? ''
    },
    async submit(confirmation) {
      await user.command()
      if (confirmation) await enter(dialog.locator('.confirm input'), confirmation)

      await press(dialog.locator('[type=submit]'))

      const close = dialog.locator('button:text-is("Close")')
      await close.waitFor()

      const result = await visibleText(dialog)
      expect(result).not.toMatch(/^refused$/m)
      await press(close)
      return result
    },
    async cancel() {
      await page.keyboard.press('Escape')
      await dialog.waitFor({ state: 'detached' })
    },
    async audit(name) {
      if (await page.evaluate('!window.axe')) await page.evaluate(AXE)

      const directory = process.env.CONSOLE_PICTURES
      for (const colorScheme of directory ? (['dark', 'light'] as const) : (['light'] as const)) {
        await page.emulateMedia({ colorScheme })
        expect.soft(await page.evaluate(VIOLATIONS), name).toEqual([])
        if (!directory) continue

        for (const size of [PHONE, DESKTOP]) {
          await page.setViewportSize(size)
          await page.screenshot({
            path: join(directory, `${name}-${colorScheme}-${size.width}.png`),
          })
        }
      }
    },
  }

  return user
}

/** The rendered text, without that of hidden elements; empty if nothing matches yet. */
export async function visibleText(locator: Locator): Promise<string> {
  return (await locator.allInnerTexts()).join('\n')
}
