import { replayScript } from '@keelson/shared/testing'
import { beforeEach, describe, expect, it } from 'vitest'
import { deriveDesiredState } from '../../../nodes/dispatch/index.ts'
import { planMoves } from '../../../placement/index.ts'
import { createDecideScript, createWorld, helloOf, type World } from '../../../testing/index.ts'

let world: World

/** Runs script commands and returns their output. */
async function attempt(...lines: string[]): Promise<string> {
  const played = await replayScript(`${lines.join('\n')}\n----\n`, createDecideScript(world))
  return played.slice(played.indexOf('----'))
}

async function run(...lines: string[]): Promise<string> {
  const output = await attempt(...lines)
  expect(output).not.toMatch(/^error/m)
  return output
}

/** Has every online node apply its desired state, until nothing changes. */
async function settle(): Promise<void> {
  for (let revision = 0; revision < world.state.revision;) {
    revision = world.state.revision
    const online = [...world.state.nodes.values()].filter(({ status }) => status.phase === 'Online')
    await run('rebalance', ...online.map(({ meta }) => `report ${meta.name}`), 'advance')
  }
}

async function complete(...lines: string[]): Promise<void> {
  for (const line of lines) {
    await run(line)
    await settle()
  }
}

const volume = (name = 'data') => world.state.volumes.get(name)!
const placesOf = (copies: readonly { node: string; phase: string }[]) =>
  copies.map(({ node, phase }) => `${node} ${phase}`).sort()

const replicas = (name = 'data') => placesOf(volume(name).status.replicas)
const copies = (name = 's1') => placesOf(world.state.snapshots.get(name)!.status.replicas)
const pool = (node: string) => `pool ${node} p FILE_THIN 500GiB`

beforeEach(async () => {
  world = createWorld()

  for (const node of ['n1', 'n2', 'n3', 'n4']) {
    await run(
      `node ${node} rack=${node} --transfers --capabilities file,drbd,kvm`,
      `drbd ${node} 9`,
    )
  }
})

describe('an offline move of an unreplicated volume', () => {
  const MOVE = 'volume move data --from n1 --to n2'
  beforeEach(() =>
    complete(
      pool('n1'),
      'volume create data --size 1GiB',
      'snapshot create s1 --volume data',
      pool('n2'),
    ),
  )

  it('is refused if the target would have to connect to a loopback address', async () => {
    const hello = helloOf('n1', { transferAddress: '127.0.0.1' })
    world.run('RecordHello', 'n1', { hello, address: '' })
    expect(await attempt(MOVE)).toContain('n2 cannot reach n1 at 127.0.0.1')
    expect(replicas()).toEqual(['n1 Ready'])
  })

  it('keeps the source until the target reports the transfer as verified', async () => {
    await run(MOVE, 'observed n2 volume/data=Ready snapshot/s1=Ready,method=Copy', 'advance')
    expect(replicas()).toEqual(['n1 Ready', 'n2 Pending'])
    expect(copies()).toEqual(['n1 Ready', 'n2 Ready'])
    await settle()
    expect([replicas(), copies(), volume().status.move]).toEqual([
      ['n2 Ready'],
      ['n2 Ready'],
      undefined,
    ])
  })

  it("shows the percentage and the snapshot being transferred in its operation's progress", async () => {
    await run(MOVE, 'observed n2 snapshot/s1=Pending,copied=512MiB', 'advance')
    expect(await run('state operations')).toContain('25 %: transferring snapshot s1 to n2 (1 of 2)')
  })

  it.each([
    ['is cancelled', ['operation cancel volume/data']],
    ['fails', ['observed n2 volume/data=Failed,message=full']],
    ['waits too long for its target', ['node offline n2', 'clock 3', 'advance', 'hello n2']],
    ['loses its target', ['node offline n2', 'node lose n2', 'heal', 'heal', 'heal', 'heal']],
  ])(
    'keeps the volume and its snapshot on the source node, and nothing on the target, when the move %s',
    async (_, lines) => {
      await run(MOVE, 'observed n2 snapshot/s1=Ready,method=Copy', ...lines)
      await settle()
      expect([replicas(), copies(), volume().status.move]).toEqual([
        ['n1 Ready'],
        ['n1 Ready'],
        undefined,
      ])
    },
  )

  it('deletes the volume instead of using the partial copy if the source node is deleted as lost', async () => {
    await run(MOVE, 'node offline n1', 'node offline n2', 'volume refresh data')
    expect(await attempt('node lose n1')).toContain('--accept-data-loss')
    await run('node lose n1 --accept-data-loss', 'hello n2')
    await complete('heal', 'heal', 'heal', 'heal')
    expect([world.state.volumes.size, world.state.snapshots.size]).toEqual([0, 0])
  })

  it('keeps the snapshots that the target has already verified, so that they can be restored if the source stays offline', async () => {
    await run(MOVE, 'observed n2 snapshot/s1=Ready,method=Copy', 'node offline n1')
    await complete('clock 1', 'clock 1', 'snapshot restore s1 --volume rescued')
    expect(replicas('rescued')).toEqual(['n2 Ready'])
  })

  it.each([
    'volume attach data --node n1',
    'snapshot delete s1',
    'snapshot rollback s1',
    'vm create web --cpu 1 --memory 1GiB --volumes data',
  ])('blocks the command "%s" with an error that names the move\'s operation', async (line) => {
    await run(MOVE)
    expect(await attempt(line)).toContain(`${volume().status.move!.operation}, or cancel it`)
  })

  it('moves all 40 snapshots of a volume, although that takes several transactions', async () => {
    for (let index = 2; index <= 40; index++) {
      await run(`snapshot create s${index} --volume data`, 'report n1')
    }

    await complete('pool drain n1 p')
    const { snapshotsOn } = world.state.nodeIndex
    expect([snapshotsOn('n1').size, snapshotsOn('n2').size]).toEqual([0, 40])
  })

  it('is refused if the target has no address for transfers, or its pool has no space for the snapshots', async () => {
    await run('node n9', pool('n9'), 'pool n3 p FILE 1536MiB')
    expect(await attempt('volume move data --from n1 --to n9')).toContain('no address')
    expect(await attempt('volume move data --from n1 --to n3')).toContain('RESOURCE_EXHAUSTED')
  })

  it('requires the user to name the target if the volume is restricted to certain nodes or backs a PersistentVolume', async () => {
    const claim = `pvc-${volume().meta.uid}`
    await complete(
      ...['bound', claim].map((name) => `volume create ${name} --size 1GiB --nodes n1`),
    )

    const plan = await run('node drain n1 --dry-run')
    expect(plan).toContain('keelson volume replica migrate bound --node n1 --to NODE')
    expect(plan).toContain('recreate the PersistentVolume')
    await complete('volume move bound --from n1 --to n2')
    expect(volume('bound').spec.nodes).toEqual(['n2'])
  })

  it('is proposed by the rebalance planner even if the volume has snapshots', async () => {
    await run('node cordon n2')

    for (const name of ['a', 'b']) {
      await complete(
        `volume create ${name} --size 100GiB`,
        `snapshot create ${name} --volume ${name}`,
      )
    }

    await run('node uncordon n2')
    const { moves } = planMoves(world.state, {
      objective: 'Spread' as const,
      budgetBytes: 0,
      maximumMoves: 100,
      labelSelector: '',
      seed: 1,
    })

    expect(moves[0]).toMatchObject({ kind: 'Replica', fromNode: 'n1', toNode: 'n2' })
  })
})

describe('a replicated volume with a snapshot', () => {
  beforeEach(() =>
    complete(
      pool('n1'),
      pool('n2'),
      'volume create data --size 1GiB --replicas 2',
      'snapshot create s1 --volume data',
      pool('n3'),
      pool('n4'),
      'volume move data --from n1 --to n3 --leave-snapshots',
    ),
  )

  it('transfers the last copy of the snapshot even with --leave-snapshots', async () => {
    expect(copies()).toEqual(['n2 Ready'])
    await run(
      'volume move data --from n2 --to n4 --leave-snapshots',
      'observed n4 volume/data=Ready',
      'advance',
    )
    expect(replicas()).toContain('n2 Ready')
    await settle()
    expect([replicas(), copies()]).toEqual([['n3 Ready', 'n4 Ready'], ['n4 Ready']])
  })

  it('transfers the snapshot to the remaining replica when the replica with its last copy is removed', async () => {
    await complete('replica remove data --node n2')
    expect([replicas(), copies()]).toEqual([['n3 Ready'], ['n3 Ready']])
  })

  it('restores the snapshot to a volume with the full replica count', async () => {
    await complete('snapshot restore s1 --volume again')
    expect(replicas('again')).toHaveLength(2)
  })

  it('rolls back with a full sync from the replica that has the snapshot', async () => {
    // The last replica gets the lowest DRBD node id, and lacks the snapshot.
    await complete('volume move data --from n2 --to n4', 'volume move data --from n3 --to n1')
    await complete('replica add data --node n3', 'replica remove data --node n4')
    await complete('replica add data --node n2')

    const [holder = ''] = copies()[0]!.split(' ')
    await run('snapshot rollback s1', 'report n1', 'report n2', 'report n3')

    for (const node of ['n1', 'n2', 'n3']) {
      const { replication, sourceSnapshotUid } = deriveDesiredState(world.state, node).replicas[0]!
      expect([replication?.firstSync, sourceSnapshotUid !== '']).toEqual(
        node === holder ? ['Full', true] : [undefined, false],
      )
    }
  })

  it('is deleted, instead of being recreated empty, if the only node with the snapshot is lost during a rollback', async () => {
    await run('snapshot rollback s1', 'report n2', 'report n3', 'node offline n2')
    await run('node lose n2 --accept-data-loss', 'heal', 'heal', 'heal')
    await settle()
    expect(volume()).toBeUndefined()
  })

  it("keeps the snapshot's last copy on an offline node whose replica is rebuilt, and transfers it when that node is drained", async () => {
    await run('node offline n2', 'volume refresh data', 'observed n3 volume/data=Ready,apart=n2:0')
    await run('clock 61', 'heal', 'heal')
    await run(`observed ${volume().status.move!.toNode} volume/data=Ready,apart=n2:0`, 'advance')
    expect([replicas().includes('n2 Deleting'), copies()]).toEqual([true, ['n2 Ready']])
    expect(await attempt('node lose n2')).toContain('snapshot/s1')
    expect(await attempt('snapshot restore s1 --volume again')).toContain('offline nodes: n2')
    await complete('hello n2')
    expect(await attempt('snapshot rollback s1')).toContain(
      'keelson volume replica migrate data --node n2',
    )
    await complete('node drain n2')
    expect(copies()).toEqual(['n3 Ready'])
    expect(await run('state operations')).toContain('n2 is empty')
  })

  it('refuses a replica move with --require-detached while the volume is attached on the source node', async () => {
    await complete('volume attach data --node n3')
    expect(await attempt('volume move data --from n3 --require-detached')).toContain(
      'keelson volume detach data --node n3',
    )
  })

  it('undoes a replica move if a VM starts to use the volume on the source node meanwhile', async () => {
    await run('node drain n3', 'rebalance', 'node restore n3')
    await run(
      'vm create web --cpu 1 --memory 1GiB --volumes data --nodes n3',
      'volume attach data --node n3',
    )
    await settle()
    expect([replicas(), volume().status.move]).toEqual([['n2 Ready', 'n3 Ready'], undefined])
    expect(await run('state operations')).toContain('is in use by VM "web" on n3')
  })
})
