/** A customer from its first floating IP to its deletion, in the console and the CLI. */
import { execFileSync } from 'node:child_process'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type Cluster, startCluster } from '../manifests/cluster.ts'
import { startBrowser } from './browser.ts'
import { dryRunCopied } from './copied-command.ts'
import { signIn, type User, visibleText } from './user.ts'

let cluster: Cluster
let browser: Browser
let admin: User

beforeAll(async () => {
  execFileSync(process.execPath, ['console/build.ts'])
  cluster = await startCluster()
  browser = await startBrowser()

  for (const line of [
    'network create public --subnet 192.0.2.0/24 --physical public --bridge bond0 --share',
    'tenant create shop --snapshots 0',
    'network create lan --subnet 10.1.0.0/24 --tenant shop',
    'router create edge --network lan --external-network public --tenant shop',
    'vm create web --cpu 1 --memory 1GiB --network lan --tenant shop',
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

const phaseOfVm = async (): Promise<string> => (await cluster.show('vm', 'web')).status.phase

it('reserves and assigns a floating IP', async () => {
  await admin.visit('floating-ips')
  await admin.open('Reserve floating IP', {
    Name: 'www',
    Tenant: 'shop',
    'External network': 'public',
    Address: '192.0.2.9',
  })
  await admin.submit()
  await admin.open('Assign', { VM: 'web' })
  await admin.submit()
  await shows('Assigned')
  await admin.audit('reserved-floating-ips')
  expect(await cluster.ok('vm inventory export')).toContain('"ansible_host": "192.0.2.9"')
  await admin.visit('machines/web')
  await shows('@192.0.2.9')
  expect(await cluster.ok('floating-ip update www --vm none')).toMatch(/192.0.2.9 +Reserved/)
})

it('suspends and resumes a tenant', async () => {
  await admin.visit('tenants/shop')
  await admin.open('Suspend', { Reason: 'unpaid', 'Shut down its VMs': true })
  await dryRunCopied(cluster, await admin.command())
  await admin.submit()
  await shows('its VMs are stopped: unpaid')
  await admin.audit('suspended-tenant')
  expect(await cluster.ok('tenant list')).toContain('suspended, VMs stopped: unpaid')
  await expect.poll(phaseOfVm, { interval: 500 }).toContain('STOPPED')
  await cluster.ok('tenant resume shop --dry-run')
  await admin.open('Resume')
  await admin.submit()
  await expect.poll(phaseOfVm, { interval: 500 }).toContain('RUNNING')
})

it('deletes a tenant with its resources', async () => {
  await cluster.ok('tenant create shop-dev --parent shop')
  await cluster.ok('network create dev --subnet 10.2.0.0/24 --tenant shop-dev')
  await expect.poll(() => cluster.ok('tenant list')).toContain('shop-dev')
  expect(await cluster.ok('tenant delete shop-dev --cascade --yes')).toContain('deleted')
  await admin.open('Delete with resources')
  await expect.poll(() => visibleText(admin.dialog)).toContain('deletes vm/shop/web, ')
  await admin.submit('shop')
  await expect
    .poll(() => cluster.ok('tenant list -o name'), { interval: 500 })
    .toBe('tenant/root\n')
})
