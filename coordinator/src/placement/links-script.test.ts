/**
 * Golden scripts for bandwidth reservations, run through the coordinator's decisions:
 *
 *     node n1 eth0=25 eth1=0          links in Gbit/s, 0 for one that is down; all of them are one
 *                                     bond below the bridge "lan"
 *     create web 5                    a VM with so many Gbit/s of "lan"
 *     batch 5 web db app              several as one problem
 *     update web 10 | move web n2     it asks for more, or goes elsewhere
 *     enforce                         the loss of any one node is to be survived
 *     show web                        its node, failover node and rule violations
 */
import { fileURLToPath } from 'node:url'
import type { HardwareSection, NetworkLink, VirtualMachineSpec } from '@keelson/shared/model'
import { listScripts, playScript, type ScriptHandler } from '@keelson/shared/testing'
import { describe, expect, it } from 'vitest'
import { type Command, planVirtualMachines } from '../kinds/index.ts'
import {
  createWorld,
  type Fields,
  helloOf,
  showDecision,
  showRefusal,
  vmSpec,
  type World,
} from '../testing/index.ts'

const TESTDATA = fileURLToPath(new URL('./testdata', import.meta.url))

function specOf(gbits: string | undefined): VirtualMachineSpec {
  const lan = { name: 'eth0', network: 'lan', macAddress: '', ipAddresses: [] }
  return vmSpec({ interfaces: [{ ...lan, reservedBitsPerSecond: Number(gbits) * 1e9 }] })
}

function submit<T extends Command['type']>(
  world: World,
  type: T,
  subject: string,
  fields: Fields<T>,
): string {
  const command = { type, stamp: world.stamp(subject), ...fields } as unknown as Command
  return showDecision(world.decide(command), world.state)
}

const creation = (name: string, gbits?: string) => ({
  name,
  labels: {},
  spec: specOf(gbits),
  volumeUids: [],
})

const VERBS: Readonly<Record<string, (world: World, words: readonly string[]) => string>> = {
  node(world, [name = '', ...ports]) {
    if (!world.state.nodes.has(name)) join(world, name)

    const links = ports.map((text): NetworkLink => {
      const [port = '', gbits] = text.split('=')
      const carrier = gbits !== '0'
      const speedMbps = Number(gbits) * 1000
      return { name: port, kind: 'PHYSICAL', carrier, ...(carrier && { speedMbps }) }
    })

    const slaves = links.map((link) => link.name)
    const facts = {
      links: [
        { name: 'lan', kind: 'BRIDGE', bridge: { ports: ['bond0'] } },
        { name: 'bond0', kind: 'BOND', bond: { mode: '802.3ad', slaves } },
        ...links,
      ],
    }

    const meta = { name: 'nics', sha256: ports.join(), collectMs: 1, status: 'OK', gaps: [] }
    const section = { name: 'nics', meta: { ...meta, collectedAt: world.now() }, facts }
    world.run('RecordInventory', name, {
      node: name,
      sections: [section as unknown as HardwareSection],
    })

    return ''
  },
  create: (world, [name = '', gbits]) =>
    submit(world, 'CreateVirtualMachine', name, creation(name, gbits)),
  batch(world, [gbits, ...names]) {
    const commands = names.map((name) => ({
      type: 'CreateVirtualMachine' as const,
      stamp: world.stamp(name),
      ...creation(name, gbits),
    }))

    const places = planVirtualMachines(world.state, commands).map((plan) => plan?.node || 'nowhere')
    return places.sort().join(' ')
  },
  update: (world, [name = '', gbits]) =>
    submit(world, 'UpdateVirtualMachine', name, {
      name,
      setLabels: {},
      removeLabels: [],
      expectedResourceVersion: 0,
      spec: specOf(gbits),
    }),
  move: (world, [name = '', toNode = '']) =>
    submit(world, 'MoveVirtualMachine', name, { name, toNode }),
  enforce: (world) =>
    submit(world, 'SetPolicy', 'policy', {
      expectedVersion: 0,
      policy: {
        scope: 'Cluster',
        name: '',
        version: 0,
        weights: {},
        guarantees: [{ failureDomain: '', losses: 1, mode: 'Enforce' }],
      },
    }),
  show(world, [name = '']) {
    world.run('RefreshVirtualMachines', 'machines', { machines: [name] })
    const { conditions, node, standbyNode } = world.state.virtualMachines.get(name)!.status
    const { message, status } = conditions.find(({ type }) => type === 'Compliant')!
    const failoverNode = standbyNode === '' ? '' : `, standby ${standbyNode}`
    return `${name} on ${node}${failoverNode}, Compliant ${status} ${message}`.trimEnd()
  },
}

function join(world: World, node: string): void {
  const id = `for-${node}`
  const secret = { joinSecretSha256: id, machineKeySha256: `machine of ${node}` }
  const expiresAt = world.now() + 60_000
  world.run('CreateJoinToken', id, { id, secretSha256: id, expiresAt, node })
  world.run('EnrollNode', node, { node, labels: {}, joinTokenId: id, ...secret })

  const hello = helloOf(node, { capabilities: ['file', 'kvm', 'network'] })
  world.run('RecordHello', node, { hello, address: '' })
}

function createHandler(): ScriptHandler {
  const world = createWorld()

  return ({ text, words: [verb = '', ...words] }) => {
    const work = VERBS[verb]
    if (!work) throw new Error(`"${text}": no such command`)

    try {
      return work(world, words)
    } catch (error) {
      return showRefusal(error)
    }
  }
}

describe('golden scripts for bandwidth reservations', () => {
  it.each(listScripts(TESTDATA))('%s', async (name) => {
    const { actual, expected } = await playScript(TESTDATA, name, createHandler())
    expect(actual).toBe(expected)
  })
})
