/**
 * Two nodes for live migration tests, each with libvirt, a killable agent and a certificate. They
 * share volumes, as with DRBD. The guest writes a counter to disk, which exposes a duplicate or
 * rewound VM.
 */
import { execFileSync } from 'node:child_process'
import {
  closeSync,
  copyFileSync,
  mkdirSync,
  openSync,
  readSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { toolPath } from '@keelson/shared/exec'
import type { DesiredItem, ObservedItem } from '@keelson/shared/model'
import {
  createAuthority,
  createSigningRequest,
  loadAuthority,
  signAgentCertificate,
} from '@keelson/shared/pki'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { createIdentityStore } from '../../connection/identity/index.ts'
import type { PeerEndpoint } from '../../connection/peers/index.ts'
import { createTestSwitch, type TestSwitch } from '../../networks/bridges/switch-fixture.ts'
import { createTestAgent, type TestAgent } from './agent.ts'
import { makeGuestImage } from './guest-image.ts'
import { createLibvirtNode, type LibvirtNode } from './libvirt-node.ts'

/** One of the two nodes. */
export interface MigrationTestNode {
  readonly place: PeerEndpoint
  readonly libvirt: LibvirtNode
  /** Has the bridge br0. */
  readonly vswitch: TestSwitch
  /** Sends the agent a desired state, starting the agent if necessary. */
  want(...items: readonly DesiredItem[]): void
  /** Changes part of the agent's input, such as the access to volumes, and keeps the rest. */
  readonly tell: TestAgent['tell']
  /** The status reported since the latest desired state, by default for the counting guest. */
  told(vmUid?: string): ObservedItem | undefined
  readonly agentPid: TestAgent['pid']
  readonly killAgent: TestAgent['killAgent']
  /** Restarts libvirt and the agent if they have exited; the agent keeps its desired state. */
  revive(): void
  /** The VM's state in libvirt; empty if it does not exist. */
  state(): string
}

/** Both nodes, and a monitor of the guest's counter. */
export interface TwoNodes {
  readonly hosts: readonly [MigrationTestNode, MigrationTestNode]
  /** The counter's current value on disk. */
  counted(): number
  /** The longest time without a new number since the last call, in milliseconds. */
  longestGapMs(): number
  /** Each decrease of the counter, which shows that a second or an outdated guest has written. */
  readonly setbacks: readonly string[]
  stop(): Promise<void>
}

const CLUSTER = 'cluster-1'
const POLL_MS = 4

/** Gives both nodes certificates from a new cluster CA, which is then the only one they trust. */
export async function issueIdentities(directory: string): Promise<void> {
  const options = { clock: systemClock, rng: systemRng }
  const authority = await loadAuthority(
    await createAuthority({ name: 'test', ...options }),
    options,
  )

  for (const node of ['n1', 'n2']) {
    const { csrPem, privateKeyPem } = await createSigningRequest(node)
    const request = { nodeName: node, nodeUid: `uid-${node}`, clusterId: CLUSTER }
    await createIdentityStore(join(directory, node), systemRng).save({
      node,
      clusterId: CLUSTER,
      joinTokenId: '',
      privateKeyPem,
      authorityPem: authority.certificatePem,
      certificatePem: await signAgentCertificate(authority, csrPem, request),
    })
  }
}

/** Creates both nodes in `directory`, which `stop` deletes. */
export async function createTwoNodes(directory: string, uid: string): Promise<TwoNodes> {
  const pathOf = (...names: string[]) => join(directory, ...names)
  const env = { ...process.env, PATH: toolPath() }
  for (const name of ['image', 'devices', 'n1', 'n2']) mkdirSync(pathOf(name), { recursive: true })
  copyFileSync(makeGuestImage(pathOf('image')), pathOf('boot'))
  writeFileSync(pathOf('data'), '')
  truncateSync(pathOf('data'), 2 ** 20)

  const loops = ['boot', 'data'].map((name) => {
    const args = ['--find', '--show', pathOf(name)]
    const device = execFileSync('losetup', args, { env, encoding: 'utf8' }).trim()
    symlinkSync(device, pathOf('devices', name))
    return device
  })

  await issueIdentities(directory)

  async function createNode(node: string, number: number): Promise<MigrationTestNode> {
    const root = pathOf(node)
    const vswitch = await createTestSwitch()
    await vswitch.start('server')
    vswitch.vsctl('--no-wait', 'init')
    await vswitch.start('daemon')
    vswitch.vsctl('add-br', 'br0', '--', 'set', 'Bridge', 'br0', 'datapath_type=netdev')

    const libvirt = await createLibvirtNode(join(root, 'libvirt'), vswitch.pid)
    const agent = createTestAgent(
      {
        node,
        libvirtDirectory: join(root, 'libvirt/lib'),
        libvirtRoot: `/proc/${libvirt.pid}/root`,
        sysroot: '/',
        libvirtUri: libvirt.uri,
        deviceDirectory: pathOf('devices'),
        notesDirectory: join(root, 'notes'),
        runDirectory: join(root, 'run'),
        switchSocket: vswitch.socket,
        identityDirectory: root,
        // Migrate emulated guests unpaused. `QEMU_WRAPPER` keeps QEMU from missing their writes.
        isEmulatorSound: true,
      },
      vswitch.pid,
    )

    return {
      libvirt,
      vswitch,
      want: agent.want,
      tell: agent.tell,
      agentPid: agent.pid,
      killAgent: agent.killAgent,
      place: { node, uid: `uid-${node}`, address: `192.0.2.${number}` },
      told: (vmUid = uid) => agent.told(vmUid),
      revive() {
        try {
          libvirt.virsh('version')
        } catch {
          libvirt.startDaemon()
        }

        // Resending the unchanged input starts a new agent process if the last one was killed.
        agent.tell({})
      },
      state() {
        try {
          return libvirt.virsh('domstate', uid, '--reason').trim()
        } catch {
          return ''
        }
      },
    }
  }

  const nodes = [await createNode('n1', 1), await createNode('n2', 2)] as const
  const [firstEnd, secondEnd] = nodes.map(({ vswitch }) => `name cluster netns ${vswitch.pid}`)
  execFileSync('ip', `link add ${firstEnd} type veth peer ${secondEnd}`.split(' '), { env })

  for (const node of nodes) {
    node.libvirt.run('ip', 'address', 'add', `${node.place.address}/24`, 'dev', 'cluster')
    node.libvirt.run('ip', 'link', 'set', 'cluster', 'up')
  }

  const data = openSync(pathOf('data'), 'r')
  const line = Buffer.alloc(32)

  const readCounter = () => {
    readSync(data, line, { position: 0 })
    return Number(line.toString().split('\n', 1)[0]!.replaceAll('\0', ''))
  }

  const setbacks: string[] = []
  let lastCount = 0
  let changedAt = Date.now()
  let gapMs = 0
  const pollTimer = setInterval(() => {
    const count = readCounter()
    if (count < lastCount) setbacks.push(`${count} after ${lastCount}`)
    if (count === lastCount) return

    gapMs = Math.max(gapMs, Date.now() - changedAt)
    lastCount = count
    changedAt = Date.now()
  }, POLL_MS)

  return {
    counted: readCounter,
    hosts: nodes,
    setbacks,
    longestGapMs() {
      const longest = gapMs
      gapMs = 0
      return longest
    },
    async stop() {
      clearInterval(pollTimer)
      closeSync(data)

      for (const node of nodes) {
        await node.killAgent()
        await node.libvirt.stop()
        await node.vswitch.stop()
      }

      for (const device of loops) execFileSync('losetup', ['--detach', device], { env })
      rmSync(directory, { recursive: true })
    },
  }
}
