import { describe, expect, it } from 'vitest'
import { deriveDesiredState } from '../../../nodes/dispatch/index.ts'
import { asRestored } from '../../../server/offline-store.ts'
import { storageFindings } from '../../../telemetry/findings/storage.ts'
import { nextReport } from '../../../testing/operations/agents.ts'
import {
  loadCluster,
  type ModelCluster,
  prepareCluster,
  type Scenario,
} from '../../../testing/operations/index.ts'
import { type ReplicationFaults, replicationState } from '../../../testing/replicated.ts'
import { mayStillWrite } from './safety-rule.ts'

interface Report extends Pick<ReplicationFaults, 'apart' | 'filling'> {
  /** The disconnected peers, one letter each. */
  readonly without?: string
  readonly quorum?: boolean
  /** Whether DRBD reports on quorum at all. */
  readonly hasQuorum?: boolean
  readonly disk?: string
  readonly isFirst?: boolean
  /** The peer that is seen as Primary. */
  readonly primary?: string
}

/** Each of the nodes, one letter each, reports on the volume `v`. */
function report({ run, state }: ModelCluster, nodes: string, given: Report = {}): void {
  const { hasQuorum = true, isFirst = false, primary, without = '', ...faults } = given
  for (const node of nodes) {
    const apart = new Map([...without].map((peer) => [peer, 0]))
    const desired = deriveDesiredState(state, node).replicas[0]!
    const seen = replicationState(desired, {
      ...(hasQuorum && { quorum: true }),
      apart,
      ...faults,
    })!

    const peers = seen.peers.map((one) =>
      one.node === primary ? { ...one, role: 'Primary' } : one,
    )

    const replication = { ...seen, peers }
    const observed = nextReport(state, node)
    const replicas = [{ ...observed.replicas[0]!, replication }]
    run('RecordObserved', node, { node, observed: { ...observed, replicas, full: isFirst } })
  }
}

/** The primary a never reports again after this, so its record says that all is well. */
async function attachedOnA(layout: Scenario['layout'] = 'two replicas'): Promise<ModelCluster> {
  const cluster = await prepareCluster({ layout, prepare: ['volume attach v --node a'] })
  report(cluster, 'abc')
  return cluster
}

async function loseA(cluster: ModelCluster): Promise<void> {
  await cluster.script('node offline a')
  cluster.run('RefreshVolumes', '', { volumes: ['v'] })
}

function heal({ advance, run, state }: ModelCluster): string | undefined {
  advance(3_600_000)
  run('HealVolume', 'v', { volume: 'v', node: 'a' })
  return state.volumes.get('v')!.status.move?.toNode
}

describe.each(['two replicas', 'three nodes'] as const)(
  'after a volume loses a node (cluster layout: %s)',
  (layout) => {
    async function withStaleSurvivor(): Promise<ModelCluster> {
      const cluster = await attachedOnA(layout)
      report(cluster, 'bc', { without: 'a', quorum: false })
      await loseA(cluster)
      await cluster.script('node confirm-off a')
      return cluster
    }

    it('does not rebuild from a surviving replica that lost quorum and may be stale, until a forced attach accepts its data', async () => {
      const cluster = await withStaleSurvivor()
      expect(heal(cluster)).toBeUndefined()

      const { conditions } = cluster.state.volumes.get('v')!.status
      expect(conditions.find(({ type }) => type === 'Healed')?.message).toMatch(
        /a may have writes that b lacks; bring a back, or .* attach v --node b --force/,
      )

      const finding = storageFindings(cluster.state).find(({ reason }) => reason === 'VolumeStale')
      expect(finding?.cases).toMatchObject([{ subject: 'volume/v' }])
      await cluster.script('volume attach v --node b --force')
      expect(heal(cluster)).toBeDefined()
    })

    it.each([
      ['replica add v', 'a may have writes that b lacks'],
      ['volume move v --from a', 'a may have writes that b lacks'],
      ['replica remove v --node c', 'a may have writes that b lacks'],
      ['node lose a', 'only node "a" has the newest data'],
    ])(
      'refuses the command "%s" while the surviving replica may lack writes of the lost primary',
      async (command, refusal) => {
        await expect((await withStaleSurvivor()).script(command)).rejects.toThrow(refusal)
      },
    )

    it('counts a possibly stale replica as up to date again once the primary returns and reconnects', async () => {
      const cluster = await withStaleSurvivor()
      await cluster.script('drbd a 9')
      report(cluster, 'abc')
      const { replicas } = cluster.state.volumes.get('v')!.status
      expect(replicas.filter(({ quorumHistory }) => quorumHistory)).toEqual([])
    })

    it('rebuilds from a surviving replica that kept quorum, even if its agent reconnects, as after a leader change', async () => {
      const cluster = await attachedOnA(layout)
      report(cluster, 'bc', { without: 'a', isFirst: true })
      await loseA(cluster)

      const target = heal(cluster)!
      report(cluster, 'b', { without: 'a', isFirst: true })
      report(cluster, target, { without: 'a' })
      await cluster.script('volume attach v --node b')
    })

    it('rebuilds from a surviving replica without quorum if the volume was not attached anywhere', async () => {
      const cluster = await prepareCluster({ layout })
      report(cluster, 'abc')
      report(cluster, 'bc', { without: 'a', quorum: false, isFirst: true })
      await loseA(cluster)
      expect(heal(cluster)).toBeDefined()
    })
  },
)

it.each<[string, Report, boolean]>([
  ['stayed in contact', { without: 'a' }, true],
  ['rebooted unnoticed', { without: 'a', isFirst: true }, false],
  ['lost quorum', { without: 'ad', quorum: false }, false],
  ['reached only the new, empty replica', { without: 'ac' }, false],
])(
  'if the primary is lost during a move, allows an attach only if the surviving replica cannot have missed writes: it %s',
  async (_, first, isCurrent) => {
    const cluster = await attachedOnA()
    await cluster.script('volume move v --from a --to d')
    report(cluster, 'd', { without: 'a', disk: 'Inconsistent' })
    report(cluster, 'b', first)
    report(cluster, 'c', { without: 'a' })
    await loseA(cluster)
    await cluster.script('node confirm-off a')
    report(cluster, 'db', { without: 'a' })

    for (const node of 'bd') {
      const attach = { volume: 'v', node, sharedMs: 0, force: false, dryRun: true }
      expect(cluster.attempt('AttachVolume', attach)?.reason).toBe(
        isCurrent ? undefined : 'breaks-redundancy',
      )
    }
  },
)

it.each<[string, Report, Report, string | undefined]>([
  ['is cut off from both peers', {}, { without: 'a' }, undefined],
  ['still reaches the target', {}, {}, 'in-use'],
  ['last reported quorum on its own', { without: 'bc' }, { without: 'a' }, 'in-use'],
])(
  "during a move to the tiebreaker's node, allows failover only if the offline primary cannot have quorum: it %s",
  async (_, last, target, refusal) => {
    const cluster = await attachedOnA('three nodes')
    await cluster.script('volume move v --from a --to c')
    report(cluster, 'cb')
    report(cluster, 'a', last)
    report(cluster, 'b', { without: 'a' })
    report(cluster, 'c', target)
    await loseA(cluster)

    const attach = { volume: 'v', node: 'b', sharedMs: 0, force: false }
    expect(cluster.attempt('AttachVolume', attach)?.reason).toBe(refusal)
  },
)

it('rebuilds the lost replica from the remaining primary when a node fails in dual-primary mode', async () => {
  const cluster = await attachedOnA()
  cluster.run('AttachVolume', 'v', { volume: 'v', node: 'b', sharedMs: 600_000, force: false })
  report(cluster, 'bc', { without: 'a' })
  await loseA(cluster)
  heal(cluster)
  report(cluster, 'b', { without: 'a', isFirst: true })
  cluster.settle()
  expect(cluster.state.runningOperations()).toEqual([])
})

it('if the source of a replica move goes offline with writes that the target may lack, the move waits for a forced attach', async () => {
  const cluster = await prepareCluster({ layout: 'three nodes' })
  await cluster.script('volume move v --from a --to c')
  report(cluster, 'c', { without: 'b', disk: 'Inconsistent' })
  report(cluster, 'a', { apart: new Map([['b', 4096]]), filling: ['c', 2 ** 20] })
  await loseA(cluster)
  cluster.wait(60)
  expect(cluster.state.runningOperations()[0]?.waiting?.reason).toContain('a may have writes')
  await expect(cluster.script('volume attach v --node c')).rejects.toThrow('may be outdated')
  await cluster.script('volume attach v --node c --force')
  cluster.settle()
  expect(cluster.state.runningOperations()).toEqual([])
})

it('refuses to attach a stale replica that regained quorum only because quorum was temporarily turned off', async () => {
  const cluster = await attachedOnA('three nodes')
  await cluster.script('volume move v --from a --to c')
  report(cluster, 'b', { without: 'ac', quorum: false })
  await cluster.script('operation cancel volume/v')
  cluster.run('RecordObserved', 'c', { node: 'c', observed: nextReport(cluster.state, 'c') })
  cluster.run('HealVolume', 'v', { volume: 'v', node: '' })
  report(cluster, 'bc', { without: 'a' })
  await loseA(cluster)
  await cluster.script('node confirm-off a')
  await expect(cluster.script('volume attach v --node b')).rejects.toThrow('may be outdated')
})

it("rebuilds the lost primary's replica when the other two replicas return from a power cut, even if one needed a resync", async () => {
  const cluster = await attachedOnA('three replicas')
  report(cluster, 'b', { without: 'ac', quorum: false, isFirst: true })
  report(cluster, 'c', { without: 'a', disk: 'Inconsistent', isFirst: true })
  await loseA(cluster)
  report(cluster, 'bc', { without: 'a' })
  expect(heal(cluster)).toBeDefined()
})

it("requires fencing before a failover if the survivor's quorum depends on a replica whose disk has failed", async () => {
  const cluster = await attachedOnA('three replicas')
  report(cluster, 'b', { without: 'ac', quorum: false })
  report(cluster, 'c', { without: 'b', disk: 'Diskless' })
  await loseA(cluster)
  report(cluster, 'c', { without: 'a', disk: 'Diskless' })
  report(cluster, 'b', { without: 'a' })

  await expect(cluster.script('volume attach v --node b')).rejects.toThrow('confirm-off a')
})

it('suggests a forced attach if the last surviving replica may have missed writes during a cancelled DRBD 8.4 move', async () => {
  const cluster = await prepareCluster({ layout: 'DRBD 8.4' })
  await cluster.script('volume move v --from b --to d', 'operation cancel volume/v')
  await loseA(cluster)
  cluster.wait(60)
  await expect(cluster.script('replica remove v --node a')).rejects.toThrow('--node b --force')
  await expect(cluster.script('node lose a')).rejects.toThrow('has the newest data')
  await cluster.script('volume attach v --node b --force')
  expect(heal(cluster)).toBeDefined()
})

it('under DRBD 8.4, deleting the lost primary during a replica move makes the source replica of the move discard its data', async () => {
  const cluster = await prepareCluster({
    layout: 'DRBD 8.4',
    prepare: ['volume attach v --node a'],
  })

  await cluster.script('volume move v --from b --to d')
  await loseA(cluster)
  report(cluster, 'd', { without: 'a' })
  expect(cluster.attempt('LoseNode', { node: 'a', acceptDataLoss: true })?.message).toContain(
    'may still write',
  )
  cluster.run('ConfirmNodeOff', 'a', { node: 'a', why: '' })
  cluster.run('LoseNode', 'a', { node: 'a', acceptDataLoss: true })
  cluster.run('ForgetNode', 'a', { node: 'a' })
  expect(cluster.state.volumes.get('v')!.status.discardingNode).toBe('b')
})

it('does not rebuild a lost replica from a survivor that has rebooted and is connected only to a diskless primary', async () => {
  const cluster = await prepareCluster({ prepare: ['volume attach v --node c'] })
  report(cluster, 'a', { without: 'b', primary: 'c' })
  report(cluster, 'b', { without: 'a', primary: 'c', quorum: false, isFirst: true })
  await loseA(cluster)
  expect(heal(cluster)).toBeUndefined()
})

it('refuses to attach a replica if its only in-sync peer may itself have missed the last write of the lost primary', async () => {
  const cluster = await attachedOnA()
  await cluster.script('volume move v --from a --to d')
  report(cluster, 'bcd')

  // The primary writes alone. The reports of b, which was cut off too, arrive late.
  report(cluster, 'd', { without: 'ab', quorum: false })
  report(cluster, 'dc', { without: 'a' })
  report(cluster, 'b', { without: 'a', isFirst: true })
  await loseA(cluster)
  await cluster.script('node confirm-off a')

  await expect(cluster.script('volume attach v --node d')).rejects.toThrow('may be outdated')
})

it('a move does not delete its source replica while that replica is online and reports blocks that its peers lack', async () => {
  const cluster = await attachedOnA()
  await cluster.script('volume move v --from a --to d')
  report(cluster, 'bcd')
  report(cluster, 'bcd', { without: 'a' })
  await cluster.script('volume detach v')
  report(cluster, 'a', { apart: new Map([...'bcd'].map((node) => [node, 4096])), quorum: false })
  report(cluster, 'bcd', { without: 'a' })

  const { meta } = cluster.state.runningOperations()[0]!
  cluster.run('AdvanceOperation', '', { name: meta.name })

  const source = cluster.state.volumes.get('v')!.status.replicas.find(({ node }) => node === 'a')
  expect(source?.phase).toBe('Ready')

  // Quorum is untrusted during a move, so those blocks may be acknowledged writes.
  await expect(cluster.script('volume attach v --node b')).rejects.toThrow('may be outdated')

  report(cluster, 'abcd')
  await cluster.script('volume attach v --node b')
  cluster.settle()
  expect(cluster.state.operations.get(meta.name)?.phase).toBe('Succeeded')
})

it('a failover is not blocked when a replica that is being deleted last reported a connection to the lost primary', async () => {
  const cluster = await attachedOnA('three replicas')
  await cluster.script('volume move v --from c --to d')
  report(cluster, 'abcd')
  report(cluster, 'abd')

  const { replicas } = cluster.state.volumes.get('v')!.status
  expect(replicas.find(({ node }) => node === 'c')?.phase).toBe('Deleting')

  report(cluster, 'bd', { without: 'a' })
  await loseA(cluster)

  await cluster.script('volume attach v --node b')
})

describe('detaching the source node of a dual-primary volume that no VM uses', () => {
  const unsent = (peer: string): Report => ({ apart: new Map([[peer, 4096]]) })

  it.each<[string, Report, Report, string[]]>([
    ['both are connected', {}, { isFirst: true }, ['b']],
    ['only the target has written alone', { without: 'b' }, unsent('a'), ['b']],
    ['the source has written alone', unsent('b'), { without: 'a' }, []],
    ['both have written alone', unsent('b'), unsent('a'), []],
    ["the target's report of a broken link is late", { without: 'b' }, {}, []],
  ])(
    "leaves the target attached only if it is known to have all of the source's writes: %s",
    async (_, source, target, attached) => {
      const cluster = await prepareCluster({
        layout: 'DRBD 8.4',
        prepare: ['volume attach v --node a'],
      })

      cluster.run('AttachVolume', 'v', { volume: 'v', node: 'b', sharedMs: 600_000, force: false })
      cluster.settle()
      report(cluster, 'a', { ...source, hasQuorum: false })
      report(cluster, 'b', { ...target, hasQuorum: false })

      cluster.run('DetachVolume', 'v', { volume: 'v', node: 'a' })

      const { attachments = [] } = cluster.state.volumes.get('v')!.status
      expect(attachments).toEqual(
        attached.map((node) => ({ node, attachedAt: expect.any(Number) })),
      )
    },
  )
})

it('a lost primary counts as able to write again once an older (0.4.0) coordinator has stored a new report from it', async () => {
  const cluster = await attachedOnA()
  const { state } = cluster
  report(cluster, 'bc', { without: 'a' })
  await loseA(cluster)
  heal(cluster)

  const volume = state.volumes.get('v')!
  expect(mayStillWrite(state, volume, 'a')).toBe(false)

  // That release stores the reports, and copies the fields that it does not know.
  const replicas = volume.status.replicas.map((one) =>
    one.node === 'a' ? { ...one, reportedAt: cluster.now() } : one,
  )

  expect(mayStillWrite(state, { ...volume, status: { ...volume.status, replicas } }, 'a')).toBe(
    true,
  )
})

it('a move that waits for an offline diskless primary names that node, and ends once it is fenced', async () => {
  const cluster = await prepareCluster({ prepare: ['volume attach v --node e'] })
  report(cluster, 'abce')
  await cluster.script('volume move v --from a --to d', 'node offline e')
  report(cluster, 'abcd')
  cluster.advance(3_600_000)

  const { name } = cluster.state.runningOperations()[0]!.meta
  cluster.run('AdvanceOperation', name, { name })
  expect(cluster.state.runningOperations()[0]?.waiting).toMatchObject({
    node: 'e',
    remedy: expect.stringContaining('keelson node confirm-off e'),
  })

  report(cluster, 'abcd', { without: 'e' })
  await cluster.script('node confirm-off e')
  cluster.settle()
  expect(cluster.state.runningOperations()).toEqual([])
})

it.each(['volume move v --from a --to d', 'replica add v --node d'])(
  'refuses to cancel "%s" while a diskless primary reaches only the new replica',
  async (command) => {
    const cluster = await prepareCluster({ prepare: ['volume attach v --node e'] })
    report(cluster, 'abce')
    await cluster.script(command)

    // The sync can end at any moment, and the primary then writes to d alone.
    report(cluster, 'd', { disk: 'Inconsistent' })
    report(cluster, 'ab', { without: 'ce', quorum: false })
    report(cluster, 'e', { without: 'ab' })
    await expect(cluster.script('operation cancel volume/v')).rejects.toThrow('may have synced')

    report(cluster, 'abce')
    await cluster.script('operation cancel volume/v')
    expect(cluster.state.runningOperations()).toEqual([])
  },
)

describe('when all data replicas are Outdated', () => {
  const orderedNodes = ({ state }: ModelCluster): string[] =>
    [...'abc'].filter(
      (node) => deriveDesiredState(state, node).replicas[0]!.replication!.clearOutdated,
    )

  /** Restores a backup of the cluster. The nodes, one letter each, then end their recovery. */
  function restoreFromBackup(original: ModelCluster, nodes: string): ModelCluster {
    const { now, records } = original.save()
    const restored = Object.entries(records).map(([key, text]) => [key, asRestored(key, text)])
    const cluster = loadCluster({ now, records: Object.fromEntries(restored) })

    for (const node of nodes) {
      cluster.run('MarkReplicaUnconfirmed', node, { node, volume: 'v' })
      cluster.run('EndNodeRecovery', node, { node, data: [], segments: [] })
    }

    return cluster
  }

  it('orders one data replica and the tiebreaker to recover, and withdraws the order afterwards', async () => {
    const cluster = await prepareCluster({ layout: 'two replicas', prepare: [] })
    report(cluster, 'a', { disk: 'Outdated' })
    expect(orderedNodes(cluster)).toEqual([])

    report(cluster, 'b', { disk: 'Outdated' })
    expect(orderedNodes(cluster)).toEqual(['b', 'c'])

    report(cluster, 'b')
    expect(orderedNodes(cluster)).toEqual([])
  })

  it.each<[string, Report]>([
    ['they are disconnected', { without: 'a' }],
    ['a resync between them is running', { filling: ['a', 4096] }],
  ])('gives no order while %s', async (_, faults) => {
    const cluster = await prepareCluster({ layout: 'two replicas', prepare: [] })
    report(cluster, 'a', { disk: 'Outdated' })
    report(cluster, 'b', { disk: 'Outdated', ...faults })
    expect(orderedNodes(cluster)).toEqual([])
  })

  it('gives no order while a third replica, which may have newer data, is offline', async () => {
    const cluster = await attachedOnA('three nodes')
    await loseA(cluster)
    report(cluster, 'bc', { disk: 'Outdated', without: 'a' })
    expect(orderedNodes(cluster)).toEqual([])
  })

  it.each(['b', 'abc'])(
    'drops a restored order when the nodes "%s" have recovered',
    async (nodes) => {
      const original = await prepareCluster({ layout: 'two replicas', prepare: [] })
      report(original, 'ab', { disk: 'Outdated' })
      expect(orderedNodes(restoreFromBackup(original, nodes))).toEqual([])
    },
  )

  it('gives no order after a cluster restore until each replica has been UpToDate', async () => {
    const original = await prepareCluster({ layout: 'two replicas', prepare: [] })
    const cluster = restoreFromBackup(original, 'abc')
    report(cluster, 'ab', { disk: 'Outdated' })
    expect(orderedNodes(cluster)).toEqual([])

    report(cluster, 'a')
    report(cluster, 'a', { disk: 'Outdated' })
    expect(orderedNodes(cluster)).toEqual([])

    report(cluster, 'b')
    report(cluster, 'b', { disk: 'Outdated' })
    expect(orderedNodes(cluster)).toEqual(['b', 'c'])
  })

  it('leaves no condition on a healthy volume after a cluster restore', async () => {
    const original = await prepareCluster({ layout: 'two replicas', prepare: [] })
    const cluster = restoreFromBackup(original, 'abc')
    cluster.settle()

    const conditionsIn = ({ state }: ModelCluster) => state.volumes.get('v')!.status.conditions
    expect(conditionsIn(cluster)).toEqual(conditionsIn(original))
  })
})
