/** Routed ranges, BGP, prefixes and static routes, set in the console and read with the CLI. */
import { execFileSync } from 'node:child_process'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type Cluster, startCluster } from '../manifests/cluster.ts'
import { startBrowser } from './browser.ts'
import { signIn, type User, visibleText } from './user.ts'

let cluster: Cluster
let browser: Browser
let admin: User

beforeAll(async () => {
  execFileSync(process.execPath, ['console/build.ts'])
  cluster = await startCluster()
  browser = await startBrowser()

  for (const line of [
    'network create public --subnet 192.0.2.0/24 --subnet 2001:db8::/64 --physical public --bridge bond0',
    'network create lan --subnet 10.1.0.0/24',
    'router create edge --network lan --external-network public',
    'vm create vpn --cpu 1 --memory 1GiB --network lan',
  ]) {
    await cluster.ok(line)
  }

  const { url } = JSON.parse(await cluster.ok('console -o json'))
  const { token } = JSON.parse(
    await cluster.ok('cluster token create --user ada --role admin -o json'),
  )

  admin = await signIn(browser, url, token)
})

afterAll(async () => {
  await browser?.close()
  await cluster?.[Symbol.asyncDispose]()
})

const shows = (text: string): Promise<void> =>
  expect.poll(() => visibleText(admin.page.locator('main'))).toContain(text)

it('a user adds a routed address range that uses BGP with a password', async () => {
  await admin.visit('networks/public')
  await admin.open('Edit', {
    'Routed ranges': '2001:db8:100::/48',
    'Announce by BGP': true,
    'AS number of the nodes': '64512',
    Address: '192.0.2.1',
    'AS number': '64500',
  })
  await admin.command()
  await admin.audit('routed-network-form')
  await admin.submit()

  await admin.open('Set BGP password', { Password: 'sesame' })
  expect(await admin.command()).not.toContain('sesame')
  await admin.submit()

  await shows('established')
  await admin.audit('routed-network')
  expect(await cluster.ok('network show public')).toContain(
    'AS 64512 to 192.0.2.1 (AS 64500), password',
  )
})

it("a user adds a prefix to a network, and a static route to the network's router", async () => {
  await admin.visit('networks/lan')
  await admin.open('Edit', { 'Routed IPv6 prefix from': 'public' })
  await admin.submit()
  await shows('2001:db8:100::/64')

  await admin.visit('routers/edge')
  await admin.open('Edit')
  await admin.dialog.getByRole('button', { name: 'Add route' }).click()
  await admin.fill({ Destination: '10.30.0.0/16', 'Through VM': 'vpn' })
  await admin.submit()

  await shows('through VM vpn')
  await shows('via 2001:db8::2')
  await admin.audit('routed-router')
  expect(admin.errors).toEqual([])
})
