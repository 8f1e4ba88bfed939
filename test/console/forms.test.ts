/** The console's forms on three simulated nodes. Each test builds on the previous ones. */

import { execFileSync } from 'node:child_process'
import { hash, randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { Browser, Locator, Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest'
import { type Cluster, startCluster } from '../manifests/cluster.ts'
import { newVisitor, startBrowser } from './browser.ts'
import { dryRunCopied } from './copied-command.ts'
import { press } from './keyboard.ts'
import { type Input, signIn, type User, visibleText } from './user.ts'

const MARKUP = '<img src=x onerror=alert(1)>'
const USER_DATA = `#!/bin/sh\ncat <<EOF\n${MARKUP} '$(id)'\nEOF\n`

let cluster: Cluster
let browser: Browser
let url: string
let token: string
let user: User
let admin: User

beforeAll(async () => {
  execFileSync(process.execPath, ['console/build.ts'])
  cluster = await startCluster()
  browser = await startBrowser()
  await cluster.ok('tenant create shop --cpu 8 --memory 32GiB --storage 200GiB')
  url = JSON.parse(await cluster.ok('console -o json')).url
  token = JSON.parse(
    await cluster.ok('cluster token create --user root --role admin -o json'),
  ).token
  admin = await signIn(browser, url, token)
  user = admin
})

afterEach(async () => {
  if ((await user.dialog.count()) > 0) await user.cancel()

  expect(user.errors).toEqual([])
})

afterAll(async () => {
  await browser?.close()
  await cluster?.[Symbol.asyncDispose]()
})

/** Submits the open form, and checks its copied command after a shell has parsed it. */
async function submit(confirmation?: string): Promise<void> {
  const { input, line } = await dryRunCopied(cluster, await user.command(), token)
  await user.submit(confirmation)

  // `diff` fails if the manifest differs from what the form has stored.
  if (line === 'apply') await cluster.ok('diff', input, token)
}

async function act(action: string, input?: Input, within?: Locator): Promise<void> {
  await user.open(action, input, within)
  await submit()
}

const shows = (text: string | RegExp, within: Locator = user.page.locator('main')) =>
  expect.poll(() => visibleText(within)).toMatch(text)

const specOf = async (noun: string, name: string) => (await cluster.show(noun, name)).spec
const row = (text: string): Locator => user.page.locator('tr', { hasText: text })

/** Counts the document and every file that it has loaded, as sent. Only API calls are left out. */
async function expectSmallDownload(page: Page): Promise<void> {
  const entries = await page.evaluate<{ name: string; encodedBodySize?: number }[]>(
    'document.fonts.ready.then(() => performance.getEntries().map((entry) => entry.toJSON()))',
  )

  const files = entries.filter(({ name }) => !name.includes('/keelson.v1.'))
  const sizeBytes = files.reduce((sum, { encodedBodySize = 0 }) => sum + encodedBodySize, 0)
  expect(sizeBytes).toBeGreaterThan(10_000)
  expect(sizeBytes).toBeLessThan(100_000)
  expect(files.filter(({ name }) => /\/(vnc|tty)-/.test(name))).toEqual([])
}

it("loads the administrator's first page in under 100 kB", async () => {
  await shows('Get started')
  await expectSmallDownload(user.page)
})

it.each(['pools', 'classes', 'backup-status', 'schedules', 'backup-targets'])(
  "has no accessibility violations on an empty cluster's %s page",
  async (page) => {
    await user.visit(page)
    await user.audit(`${page}-empty`)
  },
)

// Runs before any overlay exists, because the default MTU would fail the check.
it('turns encryption in transit on, and shows the change when the CLI turns it off', async () => {
  await admin.visit('transit-encryption')
  await admin.open('Enable encryption')
  expect(await admin.command()).toBe('keelson cluster settings set network.transit-encryption=on')
  await admin.submit()
  await admin.section('Enabled').waitFor()
  await admin.audit('transit-encryption')
  expect((await cluster.ok('cluster transit-encryption show')).match(/ yes\b/g)).toHaveLength(3)
  await cluster.ok('cluster settings set network.transit-encryption=off')
  await admin.section('Disabled').waitFor()
})

it("applies a page's styles only within that page", async () => {
  const heightOfCells = async (page: string) => {
    await user.visit(page)
    return user.page.locator('main').evaluate((main) => {
      main.insertAdjacentHTML('beforeend', '<div class="tall"><div class="cells"></div></div>')
      const height = main.lastElementChild.firstElementChild.offsetHeight
      main.lastElementChild.remove()
      return height
    })
  }

  expect([await heightOfCells('overview'), await heightOfCells('volumes')]).toEqual([360, 0])
})

it('guides the administrator of an empty cluster', async () => {
  await user.visit('overview')
  const step = user.page.locator('[aria-current=step]')
  await shows('Create a pool', step)
  await shows('There are no volumes yet.')
  await user.audit('first-steps')

  for (const node of ['sim-a-01', 'sim-b-01', 'sim-c-01']) {
    await act('New pool', { Name: 'main', Node: node, Type: 'FILE_THIN', Path: '/pool' })
  }

  await shows('Add an image', step)
  await act('New network', {
    Name: 'public',
    Type: 'Flat',
    'Physical network': 'public',
    Bridge: 'bond0',
    CIDR: '192.0.2.0/24',
    Gateway: '192.0.2.1',
    'Share with descendant tenants': true,
  })
})

it("shares an administrator's image with tenants, and makes it private again", async () => {
  await cluster.ok(`image create template --from http://127.0.0.1/os --sha256 ${'a'.repeat(64)}`)
  await user.visit('images/template')

  await act('Share with tenants')
  expect(await specOf('image', 'template')).toMatchObject({ private: false })
  await user.audit('image-shared')

  await act('Make private')
  expect(await specOf('image', 'template')).toMatchObject({ private: true })
  await cluster.ok('image delete template')
})

it('manages pools, storage classes and tokens', async () => {
  await user.visit('pools/sim-c-01%2Fmain')
  await act('Edit labels', { Labels: 'tier=gold' })
  await shows('tier=gold')
  await user.audit('pools')
  await act('Delete')
  await shows('This pool has been deleted.')

  await user.visit('classes')
  await act('New storage class', { Name: 'gold' })
  await user.visit('classes/gold')
  await act('Edit', { IOPS: '500', 'Bandwidth per second': '100MiB' })
  await shows('500 IOPS, 100 MiB/s')
  await user.audit('classes')

  await user.visit('tokens')
  await act('New join token', { 'Node name': 'spare' })
  await act('Revoke', {}, row('spare'))
  await user.open('Rotate CA', { 'Key saved outside the cluster': true })
  const shownKey = await visibleText(user.dialog.locator('.one-time-secret'))
  await submit()

  const key = await cluster.ok('cluster archive-key export')
  expect(key.split(':').slice(0, 3).join(':')).toBe(shownKey)
  await shows('The new CA issues node certificates')
  await user.open('New token', { User: 'Ada L', Role: 'admin', Tenant: 'shop' })
  await shows(/refused.*"Ada L"/s, user.dialog)
  await user.fill({ User: 'ada' })
  token = /^\S{30,}$/m.exec(await user.submit())?.[0] ?? ''
  await user.audit('tokens')
  user = await signIn(browser, url, token)
})

it('loads the sign-in page in under 100 kB', async () => {
  await using visitor = await newVisitor(browser)
  const page = await visitor.newPage()
  await page.goto(new URL('/', url).href)
  await page.getByLabel('Or a token').waitFor()
  await expectSmallDownload(page)
})

it("loads a tenant's first page in under 100 kB", async () => {
  await shows('1. Add an image')
  await expectSmallDownload(user.page)
  await user.audit('tenant-first-steps')
})

it.each(['networks', 'routers', 'floating-ips', 'load-balancers', 'security-groups', 'topology'])(
  "has no accessibility violations on a new tenant's %s page",
  async (page) => {
    await user.visit(page)
    await user.audit(`${page}-empty`)
  },
)

it('creates a network, and shows an error only once its field was touched', async () => {
  const { dialog, page } = user
  await user.visit('networks')
  await user.open('New network')
  await shows('To continue, fill in or correct: Name.', dialog)
  await page.keyboard.type(MARKUP)
  expect(await dialog.locator('.field-error, .bad').count()).toBe(0)
  await page.keyboard.press('Tab')
  await shows(`"${MARKUP}" is not a DNS label`, dialog.locator('#form-name-note'))
  await user.audit('network-form')
  await page.keyboard.press('Shift+Tab')
  await page.keyboard.type('lan')
  await user.command()
  await page.keyboard.press('Enter')
  await shows('Show it', page.locator('dialog a:focus'))
  await page.keyboard.press('Enter')
  await shows('10.1.0.0/24', page.locator('.detail'))
})

it('edits a network without losing other settings or a concurrent change', async () => {
  await user.open('Edit', { Gateway: '10.9.9.9' })
  await shows('10.9.9.9', user.dialog.locator('#form-subnets-note'))
  await cluster.ok('network update shop/lan --ntp 10.1.0.9 --dns 10.1.0.7')
  await user.fill({ Gateway: '10.1.0.1' })
  await shows('was changed after this form was opened', user.dialog)
  await user.cancel()
  await shows('Edit…', user.page.locator('main button:focus'))
  await shows('10.1.0.7')
  await act('Edit', { 'DNS servers': '10.1.0.8' })
  expect((await specOf('network', 'shop/lan')).subnets[0].dhcp).toMatchObject({
    dnsServers: ['10.1.0.8'],
    ntpServers: ['10.1.0.9'],
  })
})

it('uploads an image, and resumes after a failed request', async () => {
  const content = randomBytes(1_200_000)
  const file = join(dirname(cluster.config), 'debian.img')
  await writeFile(file, content)
  await user.visit('images')
  await user.audit('images-empty')
  await user.page.route(
    '**/UploadImageFile',
    async (route) => {
      await user.dialog.locator('progress').waitFor()
      await route.abort()
    },
    { times: 1 },
  )
  await user.open('New image', { Name: 'debian', File: file })
  await submit()
  await user.visit('images/debian')
  await shows(hash('sha256', content))
  await shows('Ready')
  await user.audit('images')
})

it('creates a router, a security group, and a VM that uses them', async () => {
  await user.visit('routers')
  await act('New router', { Name: 'edge', 'lan (10.1.0.0/24)': true, 'External network': 'public' })
  await user.visit('security-groups')
  await user.open('New security group', { Name: 'ssh' })
  await press(user.dialog.getByText('Add rule'), 'Space')
  await user.fill({ Ports: '8000-8080', 'CIDRs or groups': '192.0.2.0/24' })
  await user.audit('security-group-form')
  await submit()

  const publicKey = `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${'A'.repeat(43)}`
  await user.visit('ssh-keys')
  await act('New SSH key', { Name: 'laptop', 'Public key': publicKey })

  await user.visit('machines')
  await user.open('New VM', {
    Name: 'web',
    Image: 'debian',
    'Virtual CPUs': '9',
    'Storage class': 'gold',
  })
  await shows('Remaining quota: 8 vCPUs, 32 GiB memory', user.dialog)
  await shows('quota', user.dialog.locator('#form-cpus-note'))
  await user.fill({
    Preset: 'Small',
    'lan (10.1.0.0/24)': true,
    ssh: true,
    'Floating IP': 'edge',
    'User data': USER_DATA,
    'Do not install the guest agent': true,
  })
  await user.command()
  await user.audit('vm-form')
  await submit()
  expect(await specOf('vm', 'shop/web')).toMatchObject({
    compute: { vcpus: 1 },
    cloudInit: { sshKeys: [publicKey], userData: USER_DATA, installGuestAgent: false },
  })
  await user.visit('machines/web')
  await shows('ssh debian@192.0.2.')
  await shows('500 IOPS', user.section('Disks'))
  await press(user.page.getByText('User data', { exact: true }))
  await shows(MARKUP)
})

it("a user edits a VM from the VM's page in the web console", async () => {
  await shows('Running', user.page.locator('main header.title'))
  await user.showMore()
  await act('Reset')
  expect(await cluster.ok('event list')).toContain('without a shutdown')
  await act('Resize', { Preset: 'Medium' })
  await act('Add disk', { Size: '1GiB', Replicas: '1' })
  await shows('local', row('disk1'))
  await act('Grow', { 'New size': '2GiB' }, row('disk1'))
  await shows('2 GiB', row('disk1'))
  await act('Detach', {}, row('disk1'))
  await row('disk1').waitFor({ state: 'detached' })
  await user.open('Add disk')
  await shows('web-disk1 already exists', user.dialog)
  await user.cancel()
  await act('Attach volume', { Volume: 'web-disk1' })
  await act('Limit', { 'Bandwidth limit in Mbit/s': '100' })
  await cluster.ok('network create back --subnet 10.2.0.0/24 --tenant shop')
  await act('Add interface', { Network: 'back' })
  await act('Remove', {}, row('eth1'))
  expect(await specOf('vm', 'shop/web')).toMatchObject({
    compute: { vcpus: 2 },
    disks: [{ name: 'root' }, { name: 'disk1' }],
    interfaces: [{ limitBitsPerSecond: '100000000' }],
    cloudInit: { userData: USER_DATA },
  })
})

it('snapshots, rolls back, clones and protects a VM', async () => {
  await act('Stop')
  await shows('Stopped', user.page.locator('main header.title'))
  await act('Take snapshot', { Name: 'monday' })
  await shows('Ready', row('monday'))
  await user.open('Roll back')
  await submit('monday')
  await act('Clone', { Name: 'copy', ssh: true }, row('monday'))
  expect((await cluster.show('security-group', 'shop/ssh')).status.machineCount).toBe(2)
  expect((await specOf('vm', 'shop/copy')).disks).toHaveLength(2)
  await act('Start')
  await act('Protect')
  await user.open('Delete')
  await shows(/refused.*protect/s, user.dialog)
  await user.cancel()
  await shows('Running', user.page.locator('main header.title'))
  await user.audit('vm')
})

it('a user can reach the actions in the More menu', async () => {
  await user.visit('volumes/web-disk1')
  await user.showMore()
  await user.audit('volume-actions')
  await act('Protect')
  expect(await specOf('volume', 'shop/web-disk1')).toMatchObject({ deletionProtection: true })
})

it('creates a VM that installs from an ISO', async () => {
  await user.visit('images/debian')
  await act('New VM', { Name: 'db', 'Boot from': 'iso', 'lan (10.1.0.0/24)': true })
  const [root, cdrom] = (await specOf('vm', 'shop/db')).disks
  expect(root.newVolume.spec.image).toBeUndefined()
  expect(cdrom).toMatchObject({
    bus: 'DISK_BUS_SATA',
    readOnly: true,
    newVolume: { spec: { image: expect.stringMatching(/debian$/) } },
  })
})

it('the topology page shows where a security group blocks traffic, until a group admits it', async () => {
  await user.visit('load-balancers')
  await act('New load balancer', { Name: 'www', Router: 'edge' })
  await user.visit('topology')
  await user.fill({ From: 'db', To: 'web', Port: '80' }, user.section('Trace'))
  await shows(/Blocked.*ssh/s, user.section('Trace'))
  await shows('www', user.page.locator('.topology-page'))
  expect(await user.page.locator('svg a.blocked').getAttribute('href')).toBe('#/machines/web')
  await user.audit('topology')
  await user.visit('machines/web')
  await shows('ssh', user.section('Security groups'))
  await act('Change groups', { ssh: false })
  await user.visit('topology?from=db&to=web&port=80')
  await shows('has left its last security group')

  await cluster.ok('security-group create open --tenant shop --in any')
  await user.page.reload()
  await shows('Reachable')
  await cluster.ok('security-group delete shop/open')
})

it('lists the floating IP of a new VM in the CLI, and deletes it', async () => {
  expect(await cluster.ok('floating-ip list')).toMatch(/web .*192\.0\.2\./)
  await user.visit('floating-ips')
  await user.audit('floating-ips')
  await act('Delete')
  await shows('None.')
})

it("reassigns and releases a router's own floating IP", async () => {
  const assigned = async () =>
    (await cluster.show('router', 'shop/edge')).status.floatingAddresses ?? []

  await cluster.ok('router update shop/edge --floating-ip web')

  const [{ address }] = await assigned()

  await act('Reassign', { VM: 'db' })
  expect(await assigned()).toEqual([{ address, virtualMachine: expect.stringMatching(/db$/) }])
  await act('Release', {}, row('db'))
  expect(await assigned()).toEqual([])
})

it.each<[string, string, Input, string | RegExp]>([
  ['load-balancers', 'www', { 'Backend port': '8080' }, 'TCP 80 → 8080'],
  ['security-groups', 'ssh', { Protocol: 'Icmp' }, 'ICMP'],
  ['routers', 'edge', { 'External network': '' }, /External address\s+–/],
])('edits and deletes %s', async (page, name, input, result) => {
  await user.visit(`${page}/${name}`)
  await user.audit(page)
  await act('Edit', input)
  await shows(result)
  await act('Delete')
  await shows('There are no ')
})

it('signs a user out when their token is revoked', async () => {
  await admin.open(
    'Revoke',
    {},
    admin.page.locator('tr:has(td:text-is("ada")):has(td:text-is("token"))'),
  )
  await admin.submit()
  await user.page.reload()
  await shows('Sign in')
})
