/** Opens every form on the page of each kind of resource, whichever forms that page has. */

import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest'
import { type Cluster, startCluster } from '../manifests/cluster.ts'
import { until } from '../programs/index.ts'
import { startBrowser } from './browser.ts'
import { dryRunCopied } from './copied-command.ts'
import { type Input, signIn, type User, visibleText } from './user.ts'

const decided = vi.hoisted(() => ({ writes: [] as readonly unknown[], changes: [] as string[] }))

// Another test file may have loaded the original in this worker, and the next one needs it too.
vi.hoisted(() => vi.resetModules())
afterAll(() => {
  vi.doUnmock('../../coordinator/src/kinds/every-decision/decide.ts')
  vi.resetModules()
})

// Records what the last request of the user "root" would write, at one time and with one new UID.
vi.mock('../../coordinator/src/kinds/every-decision/decide.ts', async (importOriginal) => {
  const original =
    await importOriginal<typeof import('../../coordinator/src/kinds/every-decision/decide.ts')>()

  const decide: typeof original.decide = (state, command) => {
    const decision = original.decide(state, command)
    if (command.stamp.actor !== 'user/root') return decision

    const stamp = { ...command.stamp, now: 2e12, uid: '00000000-0000-4000-8000-000000000000' }
    const request = 'requestId' in command ? { ...command, requestId: '' } : command

    // A command can follow its request with one that changes nothing.
    const { writes } = original.decide(state, { ...request, stamp })
    if (writes.length > 0) decided.writes = writes
    if (!('dryRun' in command && command.dryRun)) decided.changes.push(command.type)

    return decision
  }

  return { ...original, decide }
})

const PUBLIC_KEY = `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${'A'.repeat(43)}`

const SIGNING_KEY = `whsec_${Buffer.alloc(32, 1).toString('base64')}`

/** The noun, its page and the flags that create one. */
const RESOURCES = [
  ['vm', 'machines', '--cpu 1 --memory 1GiB --volume system --network lan'],
  ['volume', 'volumes', '--size 1GiB --replicas 2'],
  ['class', 'classes', '--replicas 2'],
  ['network', 'networks', '--subnet 10.7.0.0/24'],
  ['router', 'routers', '--network spare'],
  ['security-group', 'security-groups', '--in tcp:22'],
  [
    'load-balancer',
    'load-balancers',
    '--router edge --network lan --select tier=web --port tcp:80',
  ],
  ['schedule', 'schedules', '--action snapshot --cron @hourly --keep-last 6'],
  ['tenant', 'tenants', '--cpu 8'],
  ['image', 'images', `--from http://127.0.0.1/os --sha256 ${'a'.repeat(64)}`],
  ['backup', 'backups', '--volume extra --target nas'],
  ['backup-target', 'backup-targets', '--location /mnt/twin --key-file nas.key'],
  ['floating-ip', 'floating-ips', '--network public'],
  ['notification-target', 'notifications', '--url http://127.0.0.1:1/'],
  ['ssh-key', 'ssh-keys', '--from key.pub'],
  ['pool', 'pools', '--node sim-a-01 --kind FILE_THIN --path /twin'],
  ['bridge', 'bridges', '--node sim-a-01 --datapath userspace'],
] as const

/** What a form needs before it changes anything, by noun and title. */
const INPUT: Readonly<Record<string, Input>> = {
  'vm: Resize': { 'Virtual CPUs': '2' },
  'vm: Edit description': { Description: 'shop' },
  'vm: Start order': { Order: '2' },
  'vm: Reset password': { 'New password': 'secret' },
  'vm: Rescue': { Image: 'os' },
  'vm: Reinstall': { Image: 'os' },
  'vm: Set run policy': { 'Run policy': 'Halted' },
  'vm: Attach volume': { Volume: 'extra' },
  'vm: Add interface': { Network: 'other' },
  'vm: Reserve floating IP': { 'External network': 'public' },
  'vm: Limit': { 'Bandwidth limit in Mbit/s': '100' },
  'vm: Change groups': { web: true },
  'schedule: Edit': { Suspended: true },
  'volume: Change storage': { Replicas: '3' },
  'class: Edit': { IOPS: '500' },
  'network: Edit': { 'DNS servers': '10.7.0.8' },
  'router: Edit': { 'spare (10.2.0.0/24)': false, 'other (10.3.0.0/24)': true },
  'security-group: Edit': { Ports: '80' },
  'load-balancer: Edit': { 'Backend port': '8080' },
  'pool: Set overcommit': { 'Overcommit ratio': '2' },
  'backup-target: Edit': { 'Read-only': true },
  'notification-target: Edit': { 'Only urgent problems': true },
  'notification-target: Set secrets': { 'Signing key': SIGNING_KEY },
  'bridge: Edit': { MTU: '1400' },
  'floating-ip: Assign': { VM: 'web' },
  'ssh-key: Edit': { 'Public key': `${PUBLIC_KEY} laptop` },
  'tenant: Change quota': { 'Virtual CPUs': '4' },
}

/** What the "New" form of each page needs besides a name. */
const NEW: Readonly<Record<string, Input>> = {
  vm: { Image: 'os' },
  network: { CIDR: '10.8.0.0/24', Gateway: '10.8.0.1' },
  router: { 'other (10.3.0.0/24)': true },
  'load-balancer': {
    Router: 'edge',
    'Network of the virtual IP': 'lan',
    'Backend VMs': 'tier=web',
    Port: '80',
  },
  schedule: { Target: 'nas' },
  image: { Source: 'url', URL: 'http://127.0.0.1/os', 'SHA-256 or SHA-512': 'a'.repeat(64) },
  'backup-target': {
    Location: '/mnt/new',
    'Recovery key': 'new',
    'Key saved outside the cluster': true,
  },
  'floating-ip': { 'External network': 'public' },
  'notification-target': { URL: 'http://127.0.0.1:1/' },
  'ssh-key': { 'Public key': PUBLIC_KEY },
  pool: { Node: 'sim-a-01', Type: 'FILE_THIN', Path: '/new' },
  bridge: { Node: 'sim-a-01' },
}

/**
 * Forms that need a certain state, or a resource that cannot be created again: their page, their
 * input, and the commands that bring that state about. Each row builds on those before it.
 */
const IN_A_STATE: readonly (readonly [title: string, page: string, Input, ...string[]])[] = [
  ['Detach', 'machines/web', {}, 'vm update web --volume system --volume extra'],
  ['Grow', 'machines/web', { 'New size': '2GiB' }],
  [
    'Detach',
    'volumes/loose',
    {},
    'volume create loose --size 1GiB',
    'volume attach loose --node sim-a-01',
  ],
  ['Cordon', 'nodes/sim-c-01', {}],
  ['Start maintenance', 'nodes/sim-c-01', {}],
  ['Uncordon', 'nodes/sim-c-01', {}, 'node cordon sim-c-01'],
  ['End maintenance', 'nodes/sim-c-01', {}, 'node maintenance enable sim-c-01'],
]

const LEFT_OUT = [
  // The rows above have them.
  'vm: Detach',
  'vm: Grow',
  'volume: Detach',
  // They need real disks, a split brain, or a Kubernetes layer.
  'volume: Create image',
  'volume: Resolve split brain',
  'tenant: Download kubeconfig',
  // It only fills in the form that creates a VM.
  'image: New VM',
]

/** Their methods have no dry run, so only `commands.test.ts` checks their commands. */
const WITHOUT_DRY_RUN = [
  'backup: Verify',
  'backup-target: Scan',
  'backup-target: Take over',
  'notification-target: Test',
]

let cluster: Cluster
let browser: Browser
let user: User
let token: string

afterEach(() => user.page.keyboard.press('Escape'))

beforeAll(async () => {
  execFileSync(process.execPath, ['console/build.ts'])
  cluster = await startCluster()
  browser = await startBrowser()

  for (const node of ['sim-a-01', 'sim-b-01', 'sim-c-01']) {
    await cluster.ok(`pool create local --node ${node} --kind FILE_THIN --path /pool`)
  }

  await cluster.ok('volume create system --size 1GiB --replicas 2')
  await cluster.ok('volume create extra --size 1GiB --replicas 3')
  await cluster.ok(`image create os --from http://127.0.0.1/os --sha256 ${'a'.repeat(64)}`)
  await cluster.ok('security-group create web --in tcp:80 --select tier=front')
  await cluster.ok('network create lan --subnet 10.1.0.0/24')
  await cluster.ok('network create spare --subnet 10.2.0.0/24')
  await cluster.ok('network create other --subnet 10.3.0.0/24')
  await cluster.ok('backup-target create nas --location /mnt/backups --save-key nas.key')
  await cluster.ok('router create edge --network lan')
  await cluster.ok('network create public --subnet 192.0.2.0/24 --physical public --bridge bond0')
  await cluster.ok('vm create web --cpu 1 --memory 1GiB --network lan')
  writeFileSync(join(dirname(cluster.config), 'key.pub'), PUBLIC_KEY)
  writeFileSync(join(dirname(cluster.config), 'twin.key'), SIGNING_KEY)

  const { url } = JSON.parse(await cluster.ok('console -o json'))
  token = JSON.parse(
    await cluster.ok('cluster token create --user root --role admin -o json'),
  ).token
  user = await signIn(browser, url, token)
  user.page.setDefaultTimeout(30_000)
})

afterAll(async () => {
  await browser?.close()
  await cluster?.[Symbol.asyncDispose]()
})

const buttons = () =>
  user.page.locator(
    'main :is(.detail, .vm-toolbar, .vm-page, tr:has(.name:text-is("twin")) .row-actions) button:text-matches("…$"):not([aria-disabled=true])',
  )

/** These belong to a node. */
const idOf = (noun: string): string =>
  ['pool', 'bridge'].includes(noun) ? 'sim-a-01/twin' : 'twin'

async function show(page: string, id: string): Promise<void> {
  await user.visit('overview')
  await user.visit(`${page}/${encodeURIComponent(id)}`)
  await buttons().first().waitFor()

  const more = user.page.getByRole('button', { name: 'More', exact: true })
  if ((await more.count()) > 0) await more.first().click()
}

/** Without drawn UIDs, and without what controllers change at any time. */
function lastWrites(): unknown {
  const writes = JSON.stringify(decided.writes, (key, value) =>
    ['conditions', 'eventSequence', 'resourceVersion', 'sequence'].includes(key) ||
    value?.kind === 'event'
      ? undefined
      : value,
  )

  return JSON.parse(writes.replace(/\b[\da-f-]{36}\b|\b(op|clone)-\w+-\w+/g, 'drawn'))
}

/** What the first of the copied commands would write, after a shell has parsed it. */
async function writesOf(command: string): Promise<unknown> {
  decided.writes = []
  await dryRunCopied(cluster, command, token)
  return lastWrites()
}

async function expectSameWrites(name: string): Promise<void> {
  const command = await user.command()
  const ofForm = lastWrites()
  expect.soft(ofForm, name).not.toEqual([])
  expect.soft(await writesOf(command), `${name}: ${command}`).toEqual(ofForm)
}

/** The deleted resource may still hold the name. */
const create = (command: string) =>
  until(command, async () => (await cluster.run(command)).code === 0 || undefined)

async function submit(): Promise<string> {
  const confirmation = user.dialog.locator('.confirm input')
  if (await confirmation.isVisible()) {
    await confirmation.fill(await user.dialog.locator('.confirm b').innerText())
  }

  await user.dialog.locator('[type=submit]').click()

  const close = user.dialog.locator('button:text-is("Close")')
  await close.waitFor()

  const result = await visibleText(user.dialog)
  await close.click()
  return result
}

it.each(RESOURCES)(
  'each form of a %s copies a command with the same result, and leaves a namesake alone',
  async (noun, page, flags) => {
    await create(`${noun} create twin ${flags}`)
    await show(page, idOf(noun))

    for (const title of await buttons().allInnerTexts()) {
      const name = `${noun}: ${title.slice(0, -1)}`
      if (LEFT_OUT.includes(name)) continue

      await show(page, idOf(noun))
      decided.writes = []
      await buttons().getByText(title, { exact: true }).first().click()
      await user.fill(INPUT[name] ?? (title === 'Edit labels…' ? { Labels: 'tier=db' } : {}))

      await (WITHOUT_DRY_RUN.includes(name) ? user.command() : expectSameWrites(name))

      await cluster.ok(`${noun} delete twin`)
      await create(`${noun} create twin ${flags}`)

      decided.changes = []
      expect.soft(await submit(), name).toContain('twin was replaced after this form was opened')
      expect.soft(decided.changes, name).toEqual([])
    }

    await cluster.ok(`${noun} delete twin`)
  },
)

it.each(RESOURCES.filter(([noun]) => noun !== 'backup'))(
  'the form for a new %s copies a command with the same result',
  async (noun, page) => {
    await user.visit(page)
    decided.writes = []
    await user.page.locator('main button:text-matches("^(New|Reserve) .*…$")').first().click()
    await user.fill({ Name: 'fresh', ...NEW[noun] })

    await expectSameWrites(noun)
    await user.cancel()
  },
)

it.for(IN_A_STATE)(
  '%s on %s copies a command with the same result, and needs the UID that it showed',
  async ([title, page, input, ...commands]) => {
    for (const command of commands) await cluster.ok(command)
    await user.visit('overview')
    await user.visit(page)
    if (page.startsWith('volumes')) await user.showMore()

    decided.writes = []
    await user.page.locator(`main button:text-is("${title}…")`).last().click()
    await user.fill(input)
    await expectSameWrites(title)

    // For the coordinator, this is the same as another resource under the name.
    await using _ = await user.page.route('**/keelson.v1.*/*', (route) => {
      const postData = route.request().postData() ?? ''
      return route.continue({ postData: postData.replace(/"[\da-f-]{36}"/g, '"another"') })
    })

    decided.changes = []
    expect(await submit()).toContain('was replaced after this form was opened')
    expect(decided.changes).toEqual([])
  },
)
