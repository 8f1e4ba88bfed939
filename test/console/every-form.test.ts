/** Opens every form on the page of each kind of resource, whichever forms that page has. */

import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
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

const LEFT_OUT = [
  // They need a stopped VM, an attachment, a split brain, real disks or a Kubernetes layer.
  'vm: Detach',
  'volume: Detach',
  'volume: Resolve split brain',
  'volume: Create image',
  'tenant: Download kubeconfig',
  // They change another resource than the page's.
  'image: New VM',
  'vm: Grow',
  'vm: Reserve floating IP',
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
    ['conditions', 'resourceVersion', 'sequence'].includes(key) || value?.kind === 'event'
      ? undefined
      : value,
  )

  return JSON.parse(writes.replace(/\b[\da-f-]{36}\b|\bop-\w+-\w+/g, 'drawn'))
}

/** What the first of the copied commands would write, after a shell has parsed it. */
async function writesOf(command: string): Promise<unknown> {
  decided.writes = []
  await dryRunCopied(cluster, command, token)
  return lastWrites()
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

      const command = await user.command()
      const ofForm = lastWrites()
      if (!WITHOUT_DRY_RUN.includes(name)) {
        expect.soft(ofForm, name).not.toEqual([])
        expect.soft(await writesOf(command), `${name}: ${command}`).toEqual(ofForm)
      }

      await cluster.ok(`${noun} delete twin`)
      await create(`${noun} create twin ${flags}`)

      decided.changes = []
      expect.soft(await submit(), name).toContain('twin was replaced after this form was opened')
      expect.soft(decided.changes, name).toEqual([])
    }

    await cluster.ok(`${noun} delete twin`)
  },
)
