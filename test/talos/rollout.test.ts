/** `talos apply` and `talos upgrade` on fake nodes that do not run Keelson yet. */
import { afterEach, beforeEach, expect, it } from 'vitest'
import { createFakeNode, type FakeNode } from './fake-node.ts'
import { type FakeTalos, startFakeTalos } from './machine-api.ts'
import { createWorkstation, type Workstation } from './workstation.ts'

/** The IDs that the Image Factory gives to no extension, and to siderolabs/drbd. */
const DEFAULT = '376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba'
const DRBD = 'e048aaf4461ff9f9576c9a42f760f2fef566559bd4933f322853ac291e46f238'
const ADDRESSES = ['192.0.2.1', '192.0.2.2', '192.0.2.3']
const APPLY = 'talos apply --kind LVM_THIN --replicated --yes'
const UPGRADE = 'talos upgrade --talos-version v1.14.0 --yes'
const IMAGE = `factory.talos.dev/metal-installer/${DRBD}:v1.14.0`
const UPGRADED = { version: 'v1.14.0', extensions: ['drbd'], schematic: DRBD }

let talos: FakeTalos
let keelson: Workstation

const inTurn = (...steps: string[]): string[] =>
  ADDRESSES.flatMap((address) => steps.map((step) => `${address} ${step}`))

beforeEach(async () => {
  talos = await startFakeTalos(
    ADDRESSES.map((address) => createFakeNode(address, { extensions: ['drbd'], schematic: DRBD })),
  )
  talos.images.set(IMAGE, UPGRADED)
  keelson = await createWorkstation(talos.talosconfig)
})
afterEach(async () => {
  talos[Symbol.dispose]()
  await keelson[Symbol.asyncDispose]()
})

it('adds DRBD to stock Talos nodes one at a time, and changes nothing when repeated', async () => {
  for (const node of talos.nodes) Object.assign(node, { extensions: [], schematic: undefined })
  expect(await keelson.ok('talos schematic render --kind LVM_THIN --replicated -o name')).toBe(
    `${DRBD}\n`,
  )

  for (const command of [`${UPGRADE} --schematic ${DRBD}`, APPLY]) {
    const { length } = talos.log
    await keelson.ok(`${command} --dry-run`)
    expect(talos.log).toHaveLength(length)
    await keelson.ok(command)
    await keelson.ok(command)
  }

  expect(talos.log).toEqual([
    ...inTurn('upgrading', 'running'),
    ...inTurn('staged', 'rebooting', 'running'),
  ])
})

it('"talos apply --no-reboot" keeps an already staged configuration, and a later run reboots the nodes to activate it', async () => {
  const node = talos.nodes[0]!
  node.stagedConfig = `${node.config}debug: true\n`
  await keelson.ok(`${APPLY} --no-reboot`)
  await keelson.ok(APPLY)
  expect(talos.log).toEqual([...inTurn('staged'), ...inTurn('rebooting', 'running')])
  expect(node.config).toMatch(/dm_thin_pool.*debug: true/s)
})

it.each<[string, Partial<FakeNode>, string]>([
  [APPLY, { version: 'v1.9.5' }, '192.0.2.3: Talos v1.9.5 is not supported'],
  [APPLY, { extensions: ['i915'] }, '192.0.2.3: its image lacks siderolabs/drbd'],
  [APPLY, { stage: 'off' }, '192.0.2.3: the node does not answer'],
  [APPLY, { stage: 'booting' }, '192.0.2.3: Talos is booting'],
  [APPLY, { isEtcdHealthy: false }, 'would lose quorum; bring talos-3 back'],
  [APPLY, { isEtcdHealthy: undefined }, "192.0.2.3: Kubernetes' etcd is still starting"],
  [APPLY, { hasAgent: true }, 'needs its coordinator'],
  [`${APPLY} --context other`, {}, 'no context "other"'],
  ['talos apply --kind LVM', {}, 'pass --yes'],
  [UPGRADE, { isEtcdHealthy: false }, 'all etcd members healthy; bring talos-3 back'],
  [UPGRADE, { version: 'v1.12.6' }, 'one minor version at a time'],
  [UPGRADE, { schematic: undefined }, 'not from the Image Factory'],
  [UPGRADE, { schematic: 'a'.repeat(64) }, '192.0.2.3: error pulling image'],
  [`${UPGRADE} --schematic ${DEFAULT}`, {}, "lacks the node's extension drbd"],
  ['talos upgrade --image ghcr.io/siderolabs/installer:v1.13.9', {}, "lacks the node's extension"],
  ['talos upgrade --talos-version v1.15.0', {}, 'use 1.10 to 1.14'],
])('%s changes no node if the last node has the fault %j', async (command, fault, message) => {
  Object.assign(talos.nodes[2]!, fault)
  const { code, stderr } = await keelson.run(command)
  expect(stderr).toContain(message)
  expect(code).not.toBe(0)
  expect(talos.log).toEqual([])
})

it('refuses to upgrade a control plane of two nodes, as Talos would', async () => {
  talos.nodes = talos.nodes.slice(0, 2)
  const { stderr } = await keelson.run(`${UPGRADE} --node 192.0.2.1 --dry-run`)
  expect(stderr).toContain('a control plane of two nodes; add a third')
})

it.each([APPLY, UPGRADE])('%s names the Talos API role that the client lacks', async (command) => {
  talos.role = 'os:operator'
  expect((await keelson.run(command)).stderr).toContain('os:admin to change or reboot it')
  expect(talos.log).toEqual([])
})

it.each([
  [{ version: 'v1.13.9' }, 'talos-1 has booted without'],
  [{ extensions: [] }, 'talos-1 has lost the extension drbd'],
])('stops an upgrade when the first node returns with %j', async (fault, message) => {
  talos.images.set(IMAGE, { ...UPGRADED, ...fault })
  expect((await keelson.run(UPGRADE)).stderr).toContain(message)
  expect(talos.log).toEqual(['192.0.2.1 upgrading', '192.0.2.1 running'])
})
