/**
 * Takes screenshots of a running console: `look.ts DIRECTORY [--size 1440x900] [--dark]
 * PAGE…`, with KEELSON_CONFIG naming the context. Pages are addresses such as "racks?by=wear".
 */
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { answered, linkFor, newVisitor, startBrowser } from './browser.ts'

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { dark: { type: 'boolean' }, size: { type: 'string', default: '1440x900' } },
})

const [directory = '.', ...pages] = positionals
const [width, height] = values.size.split('x').map(Number) as [number, number]
const theme = values.dark ? 'dark' : 'light'
const browser = await startBrowser()
const visitor = await newVisitor(browser, { viewport: { width, height }, colorScheme: theme })
const page = await visitor.newPage()
page.on('pageerror', (error) => process.stderr.write(`${error.stack}\n`))
await page.goto(await linkFor(process.env.KEELSON_CONFIG ?? ''))
await page.waitForSelector('#side nav a')

for (const address of pages) {
  await page.goto(new URL(`/#/${address}`, page.url()).href)
  await answered(page)

  // What has come is drawn with the next frames.
  await page.waitForTimeout(300)

  const path = join(directory, `${address.replace(/\W+/g, '-')}-${theme}-${width}.png`)
  await page.screenshot({ path })
  process.stdout.write(`${path}\n`)
}

await browser.close()
