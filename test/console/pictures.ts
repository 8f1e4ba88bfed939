/** Takes the README's console screenshots from a demo cluster with faults. */
import { fileURLToPath } from 'node:url'
import { answered, linkFor, newVisitor, startBrowser } from './browser.ts'
import { startDemo } from './demo.ts'

const TARGET = fileURLToPath(new URL('../../docs/pictures/', import.meta.url))
const PICTURES = [
  { name: 'overview', address: 'overview', colorScheme: 'light' },
  { name: 'host', address: 'hosts/sim-b-08', colorScheme: 'dark' },
  { name: 'vm', address: 'machines/atlas-db-1', colorScheme: 'light' },
] as const

await using demo = await startDemo()
const more = {
  'atlas-web': '--count 6 --cpu 4 --memory 32GiB --disk 40GiB,name=root,replicas=2 --tenant atlas',
  'borealis-olap':
    '--count 3 --cpu 24 --memory 128GiB --disk 300GiB,name=data,replicas=2 --tenant borealis',
  'borealis-search':
    '--count 5 --cpu 8 --memory 48GiB --disk 80GiB,name=index,replicas=2 --tenant borealis',
}

for (const [name, flags] of Object.entries(more)) await demo.keelson(`vm create ${name} ${flags}`)

for (const fault of ['stop sim-c-06', 'wear sim-b-08', 'ecc sim-c-03', 'one-switch sim-b-02']) {
  await demo.simulate(fault)
}

await using browser = await startBrowser()

for (const { address, colorScheme, name } of PICTURES) {
  const viewport = { width: 1440, height: 900 }
  const page = await (await newVisitor(browser, { colorScheme, viewport })).newPage()
  await page.goto(await linkFor(demo.config))
  await page.getByText('sim-c-06 is offline').first().waitFor()
  await page.goto(new URL(`/#/${address}`, page.url()).href)
  await answered(page)
  if (name === 'vm') await page.getByRole('img', { name: /^Screenshot/ }).waitFor()

  // What has come is drawn with the next frames.
  await page.waitForTimeout(500)
  await page.screenshot({ path: `${TARGET}${name}.png` })
}
