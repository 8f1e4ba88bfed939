/** An administrator's routine work in the console, on a desktop and on a phone. */
import { execFileSync } from 'node:child_process'
import type { Locator } from 'playwright-core'
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest'
import { type Cluster, startCluster } from '../manifests/cluster.ts'
import { answered, startBrowser } from './browser.ts'
import { dryRunCopied } from './copied-command.ts'
import { PHONE, signIn, type User, visibleText } from './user.ts'

const MARKUP = '<b>Shop</b> front'

const resources = new AsyncDisposableStack()
let cluster: Cluster
let user: User

const shows = (text: string | RegExp, within: Locator = user.page.locator('main')): Promise<void> =>
  expect.poll(() => visibleText(within)).toMatch(text)

/** Submits the open form, after a dry run of the command that it offers. */
async function submit(): Promise<string> {
  await dryRunCopied(cluster, await user.command())
  return user.submit()
}

beforeAll(async () => {
  execFileSync(process.execPath, ['console/build.ts'])
  cluster = resources.use(await startCluster())

  for (const line of [
    ...[...'abc'].map(
      (rack) => `pool create main --node sim-${rack}-01 --kind FILE_THIN --path /pool`,
    ),
    'tenant create shop',
    'network create lan --subnet 10.1.0.0/24 --tenant shop',
    'vm create web --tenant shop --cpu 1 --memory 1GiB --disk 1GiB,name=root,replicas=1 --network lan --label env=prod',
    'backup-target create nas --location /mnt/daily --save-key nas.key',
    'backup create monday --vm web',
  ]) {
    await cluster.ok(line)
  }

  const { url } = JSON.parse(await cluster.ok('console -o json'))
  const { token } = JSON.parse(
    await cluster.ok('cluster token create --user ada --role admin -o json'),
  )

  user = await signIn(resources.use(await startBrowser()), url, token)
})

afterEach(async () => {
  if ((await user.dialog.count()) > 0) await user.cancel()

  expect(user.errors).toEqual([])
})

afterAll(() => resources.disposeAsync())

it('finds a VM by address, label and tenant, and a node by address', async () => {
  const [{ ipAddresses, macAddress }] = (await cluster.show('vm', 'web')).status.interfaces
  const { address } = (await cluster.show('node', 'sim-a-01')).status
  const field = user.dialog.getByRole('combobox')
  await user.page.keyboard.press('Control+k')

  await field.fill(address)
  await shows(/sim-a-01\s+node/, user.dialog)

  for (const text of [ipAddresses[0], macAddress.toUpperCase(), 'env=prod', 'tenant:shop']) {
    await field.fill('env=test')
    await shows('No matches', user.dialog)
    await field.fill(text)
    await shows(/^web\s+VM · shop/, user.dialog)
  }

  await user.audit('search')

  await user.page.keyboard.press('Enter')
  await shows('Summary')
})

it("shows a VM's common actions first, and edits the VM's description and memory", async () => {
  const toolbar = user.page.locator('.vm-toolbar')
  await user.visit('machines/web')
  await shows(/^Stop…\s+Restart…\s+Migrate…\s+Resize…\s+More/, toolbar)
  await user.showMore()
  await shows(/^Power off…\s+Reset…\s+Reinstall…\s+Delete…$/, toolbar.locator('.destructive'))

  await user.open('Edit description', { 'Display name': MARKUP, Description: 'Ask Ada\nfirst' })
  await user.submit()
  await user.open('Resize', { Memory: '2G' })
  await user.submit()
  await shows(/Ask Ada\nfirst.*2 GiB/s)
  await user.audit('vm-actions')

  await user.visit('machines?q=label:env=prod')
  await shows(MARKUP)
})

it('a user restores a backup over its VM, and the task list shows who started the restore', async () => {
  await user.visit('machines/web')
  await user.open('Restore over VM', { 'Shut the VM down first, and start it afterward': true })
  await user.command()
  await user.audit('restore-over-vm')
  expect(await submit()).toMatch(/overwrites web-root.*snapshot web-before-restore/)

  await user.visit('tasks?user=ada')
  await shows(/VM rollback \S*web\s+Done\s+ada\s+\d{4}-.*restored from backup/s)
  expect(await cluster.ok('backup restore monday --in-place --restart')).toContain(
    'vm/web restored',
  )
  expect(await cluster.ok('vm snapshot list')).toContain('web-before-restore-2')
})

it('cancels a task, and lists internal tasks only on request', async () => {
  // This drain waits for Kubernetes, which is not there.
  await cluster.ok('node label sim-c-01 csi.keelson.io/evicts=true')
  await cluster.ok('vm create idle --cpu 1 --memory 1GiB --node sim-c-01')
  await cluster.run('node drain sim-c-01 --no-wait')
  await user.visit('tasks')
  await shows(/Node drain sim-c-01\s+Running/)
  await user.audit('tasks')
  await user.open('Cancel task')
  await submit()
  await shows('cancelled by user/ada')
  await cluster.ok('node resume sim-c-01')

  expect(await visibleText(user.page.locator('main'))).not.toContain('backup-base-')
  await user.page.getByLabel('Show internal').check()
  await shows('backup-base-')
})

it('creates, edits and deletes a bridge', async () => {
  await user.visit('bridges')
  await user.open('New bridge', { Name: 'br-lan', Node: 'sim-a-01' })
  await user.submit()

  await user.visit('bridges/sim-a-01%2Fbr-lan')
  await user.open('Edit', { MTU: '9000' })
  await user.command()
  await user.audit('bridge-form')
  await user.submit()
  await shows(/MTU\s+9000/)

  await user.open('Delete')
  await submit()
  await shows('There are no bridges')
})

it('removes a bridge port with its access VLAN', async () => {
  await cluster.ok('bridge create br-vlan --node sim-a-01 --port eth7:30 --no-wait')
  await user.visit('bridges/sim-a-01%2Fbr-vlan')
  await user.open('Edit', { Ports: '' })
  await user.audit('bridge-vlans')
  await user.dialog.getByRole('button', { name: 'Remove' }).click()
  await user.submit()

  expect((await cluster.show('bridge', 'sim-a-01/br-vlan')).spec.ports ?? []).toEqual([])
  await cluster.ok('bridge delete sim-a-01/br-vlan')
})

it('gives an external network another bridge', async () => {
  await cluster.ok('network create outer --subnet 192.0.2.0/24 --physical public --bridge br-old')
  await user.visit('networks/outer')
  await user.open('Edit', { Bridge: 'br-new' })
  await user.audit('network-bridges')
  await submit()

  const { spec } = await cluster.show('network', 'outer')
  expect(spec.bridgeMappings).toMatchObject([{ bridge: 'br-new' }])
})

it("deletes the snapshot of a deleted VM on its volume's page", async () => {
  await cluster.ok('vm create gone --cpu 1 --memory 1GiB --disk 1GiB,name=root,replicas=1')
  await cluster.ok('vm snapshot create gone before')
  await cluster.ok('vm delete gone --keep-volumes')

  await user.visit('volumes/gone-root')
  await shows(/before\s+of gone/, user.section('VM snapshots'))
  await user.section('VM snapshots').scrollIntoViewIfNeeded()
  await user.audit('vm-snapshots-of-volume')
  await user.open('Delete', {}, user.section('VM snapshots'))
  await user.submit('before')

  await expect.poll(async () => (await cluster.run('volume delete gone-root')).code).toBe(0)
})

// Simulated nodes have only file pools and fixed disks. The drain and the deletion are real, but
// the pool's disk, the swap and the new pool are edited into the browser's traffic.
it('guides the user through a disk replacement, and continues after a page reload', async () => {
  const { page } = user
  await cluster.ok('volume create data --size 1GiB --replicas 2')

  const busy = (await cluster.show('vm', 'web')).status.node
  const { node } = (await cluster.show('volume', 'data')).status.replicas.find(
    (one: { node: string; pool?: string }) => one.pool && one.node !== busy,
  )

  const { disks } = JSON.parse(await cluster.ok(`disk list --node ${node} -o json`))
  const old = disks.find((one: { pool?: string }) => one.pool).disk
  await page.route('**/ListStoragePools', async (route) => {
    const json = await (await route.fetch()).json()
    for (const { spec } of json.storagePools ?? []) spec.disks = ['/dev/kept', old.uid]
    await route.fulfill({ json })
  })

  await user.visit(`hosts/${node}?disk=${old.kernelName}`)
  await page.getByRole('button', { name: 'Replace disk' }).click()
  await user.audit('replace-disk')

  for (const step of ['Drain', 'Delete pool']) {
    await user.open(step)
    await submit()
  }

  await shows('Swap the disk', page.locator('[aria-current=step]'))
  expect(await cluster.ok('pool list')).not.toContain(node)

  const fresh = { node, disk: { ...old, uid: 'new', kernelName: 'sdz', usage: 'DISK_USAGE_FREE' } }
  await page.route('**/ListDisks', (route) => route.fulfill({ json: { disks: [fresh] } }))

  let created: unknown
  await page.route('**/CreateStoragePool', (route) => {
    created = route.request().postDataJSON()
    return route.fulfill({ json: {} })
  })
  await page.reload()
  await user.open('Recreate pool', { 'New disk': '/dev/sdz' })
  await user.submit()
  expect(created).toMatchObject({
    name: 'main',
    spec: { node, disks: ['/dev/kept', '/dev/sdz'], wipe: false, cordoned: false },
  })
  await page.unrouteAll({ behavior: 'ignoreErrors' })
})

it("keeps a long form's buttons in view above a phone's keyboard", async () => {
  const height = 250
  await user.page.setViewportSize({ ...PHONE, height })
  await user.visit('machines')
  await user.open('New VM', { Name: 'long' })

  expect(await user.dialog.evaluate((one) => one.scrollHeight > one.clientHeight)).toBe(true)

  const button = (await user.dialog.locator('[type=submit]').boundingBox())!
  expect(button.y + button.height).toBeLessThan(height)
  await user.cancel()
})

it('fits every page on a phone screen, and lets the user sign out on a phone', async () => {
  const { page } = user
  await page.setViewportSize(PHONE)

  async function expectToFit(): Promise<void> {
    await answered(page)
    const width = await page.locator('main').evaluate((main) => main.scrollWidth)
    expect.soft(width, page.url()).toBeLessThanOrEqual(PHONE.width)
  }

  // The empty search lists all pages, so a new one is checked too.
  for (let [index, count] = [0, 1]; index < count; index++) {
    await page.keyboard.press('Control+k')
    const pages = user.dialog.getByRole('option')
    const title = await pages.nth(index).locator('span').first().textContent()
    count = await pages.count()
    await pages.nth(index).click()
    await expect.poll(() => page.title()).toContain(`${title} · Keelson`)
    await expectToFit()
  }

  for (const address of ['hosts/sim-a-01', 'machines/web', 'placement/vm/web']) {
    await user.visit(address)
    await expectToFit()
  }

  await page.getByRole('button', { name: 'Sign out' }).click()
  await shows('Sign in')
})
