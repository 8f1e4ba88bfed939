/** Live migration of a Debian guest under UEFI, watched in the web console. DRBD is simulated. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { linkFor, newVisitor, startBrowser } from '../../console/browser.ts'
import { startGuestHosts } from '../../machines/hosts.ts'
import { untilPhase } from '../../machines/life.ts'
import { installTools } from '../../suites/packages.ts'
import { cloudGuestImage } from '../images.ts'

/** Counts on the second disk, in one process: once when it starts, then for each line typed. */
const USER_DATA = `#!/bin/sh
count() { n=$((n + 1)); echo $n | dd of=/dev/vdb conv=fsync; }
systemctl stop getty@tty1
count
while read -r line; do
  [ "$line" != 'hello vm' ] || count
done </dev/tty1
`

it('a guest keeps running through a live migration, and its display reconnects', {
  timeout: 2_400_000,
}, async () => {
  installTools(['test/console', 'test/machines'])
  const image = cloudGuestImage()
  await using cluster = await startGuestHosts(2, { isEmulatorSound: true })
  const { ask, directory } = cluster
  const count = () => cluster.countOn('data')
  cluster.makeDevice('boot', image)
  cluster.makeDevice('data', { sizeBytes: 2 ** 20 })
  cluster.makeDevice('web-firmware', { sizeBytes: 4 * 2 ** 20 })
  for (const name of ['boot', 'data']) await ask(`volume create ${name} --size 1GiB --replicas 2`)
  const userData = join(directory, 'user-data')
  writeFileSync(userData, USER_DATA)
  await ask(
    `vm create web --cpu 1 --memory 384MiB --firmware uefi --volume boot --volume data --user-data ${userData} --timeout 15m`,
  )
  await expect.poll(count, { timeout: 1_200_000 }).toBe(1)

  await using browser = await startBrowser()
  const page = await (await newVisitor(browser)).newPage()
  await page.goto(await linkFor(join(directory, 'config.yaml')))
  await page.getByRole('navigation', { name: 'Pages' }).waitFor()
  await page.goto(new URL('#/machines/web', page.url()).href)
  await page.getByRole('button', { name: 'Open display' }).click()

  const canvas = page.locator('.vnc canvas:focus')

  async function typeLine() {
    await canvas.waitFor()
    const before = count()
    await page.keyboard.type('hello vm\n', { delay: 200 })
    await expect.poll(count).toBe(before + 1)
  }

  await typeLine()

  const source = await untilPhase(ask, 'web', 'RUNNING')
  const first = await canvas.elementHandle()
  await ask('vm migrate web --timeout 15m')

  const target = await untilPhase(ask, 'web', 'RUNNING')
  expect(target.node).not.toBe(source.node)
  expect(cluster.hosts.get(source.node)!.running()).toEqual([])
  await first!.waitForElementState('hidden')
  await typeLine()
  expect(count()).toBe(3)

  await page.keyboard.press('Control+]')
  await page.keyboard.press('Enter')
  await page.locator('.vnc:fullscreen').waitFor()
  await typeLine()
})
