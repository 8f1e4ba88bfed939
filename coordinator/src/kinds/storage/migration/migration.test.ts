/** Storage migrations on a model cluster. `node-loss.test.ts` injects faults into them. */

import { contentUidOf, EXPENDABLE_LABEL, storageNameOf } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { deriveDesiredState } from '../../../nodes/dispatch/index.ts'
import {
  type ModelCluster,
  prepareCluster,
  REMOTE_ACCESS,
  runSteps,
} from '../../../testing/operations/index.ts'

const VM = 'vm create web --volumes v'
const SNAPSHOT = 'snapshot create s --volume v'
const TO_Q = { volume: 'v', pool: 'q' }

/** The volume "v" is in a/p, and a/q is empty. */
function unreplicated(...prepare: string[]): Promise<ModelCluster> {
  return prepareCluster({
    layout: 'unreplicated',
    prepare: ['pool a q ZFS_THIN 100GiB', ...prepare],
  })
}

function placesOf({ state }: ModelCluster, name = 'v'): string {
  return state.volumes
    .get(name)!
    .status.replicas.map(({ node, pool }) => `${node}/${pool}`)
    .join(' ')
}

function runUntil(cluster: ModelCluster, stage: string): void {
  for (const _ of cluster.steps()) {
    if (cluster.state.volumes.get('v')!.status.migration?.stage === stage) return
  }
}

function resultOf({ settle, state }: ModelCluster, operation = ''): string {
  settle()
  const { message, phase } = state.operations.get(operation)!
  return `${phase}: ${message}`
}

function warningsOf({ state }: ModelCluster): string[] {
  return [...state.table('event').values()]
    .filter(({ reason }) => reason === 'SnapshotsLeftBehind')
    .map(({ message }) => message)
}

describe('a storage migration', () => {
  it("keeps the volume's UID and device path, but gives its data a new content UID, which starts a new backup chain", async () => {
    const cluster = await unreplicated(VM)
    const { run, state } = cluster
    for (const pool of ['q', 'p']) {
      const before = state.volumes.get('v')!
      const { operation } = run('MigrateVolume', pool, { volume: 'v', pool })
      expect(resultOf(cluster, operation)).toBe(`Succeeded: migrated to a/${pool}`)

      const after = state.volumes.get('v')!
      expect(after).toMatchObject({ meta: { uid: before.meta.uid }, spec: { pool } })
      expect(contentUidOf(after)).not.toBe(contentUidOf(before))

      const volume = storageNameOf(after)
      expect(deriveDesiredState(state, 'a')).toMatchObject({
        replicas: [{ alias: 'v', volume }],
        items: [{ spec: { disks: [{ volume }] } }],
      })
    }
  })

  it('keeps the migrated volume usable for VM snapshot rollbacks', async () => {
    const cluster = await unreplicated(VM)
    const { run, settle } = cluster
    run('MigrateVolume', 'v', TO_Q)
    settle()
    run('CreateVmSnapshot', 'old', { name: 'old', labels: {}, virtualMachine: 'web' })
    settle()

    const request = { name: 'web', snapshot: 'old', restart: true, requestId: '' }
    expect(resultOf(cluster, run('RollbackVirtualMachine', 'web', request).operation)).toMatch(
      /^Succeeded/,
    )
    expect(placesOf(cluster)).toBe('a/q')
  })

  it('does not format the volume when its new storage class specifies a file system', async () => {
    const cluster = await unreplicated('class create ext4 --replicas 1 --filesystem ext4')
    cluster.run('MigrateVolume', 'v', { volume: 'v', storageClass: 'ext4' })

    for (const _ of cluster.steps()) {
      expect(
        deriveDesiredState(cluster.state, 'a').replicas.filter((one) => one.filesystem),
      ).toEqual([])
    }

    expect(cluster.state.volumes.get('v')!.spec.storageClass).toBe('ext4')
  })

  it('needs no migration copy to switch to a class that the replicas already satisfy, or to add DRBD replicas', async () => {
    const cluster = await prepareCluster({ prepare: [VM, 'class create gold --replicas 2'] })
    const { run, state } = cluster
    expect(
      run('MigrateVolume', 'v', { volume: 'v', storageClass: 'gold' }).operation,
    ).toBeUndefined()

    const { operation = '' } = run('MigrateVolume', 'v', { volume: 'v', replicas: 4 })
    expect(state.operations.get(operation)?.kind).toBe('ReplicaAdd')
    cluster.wait(60)
    expect(placesOf(cluster).match(/\/p/g)).toHaveLength(4)
    expect(state.volumes.get('v')!.spec).toMatchObject({ storageClass: 'gold', replicas: 4 })
  })

  it.each([
    [{ pool: 'none' }, 'does not exist'],
    [{ replicas: 9 }, 'at most 8'],
    [{ nodes: ['a', 'b'] }, 'one node for each replica'],
    [{ encrypted: true }, 'encrypt'],
  ])(
    'is refused with an explanation if the request cannot be satisfied: %o',
    async (request, message) => {
      const refusal = (await unreplicated()).attempt('MigrateVolume', { volume: 'v', ...request })
      expect(`${refusal?.message} ${refusal?.details}`).toContain(message)
    },
  )

  it('is refused if the volume is attached on a node without a VM using it', async () => {
    const { attempt } = await prepareCluster({ prepare: ['volume attach v --node a'] })
    expect(attempt('MigrateVolume', { volume: 'v', nodes: ['a', 'd'] })?.reason).toBe('in-use')
  })

  it('lists the snapshots that would stay behind, and requires consent to leave them', async () => {
    const cluster = await unreplicated(SNAPSHOT)
    expect(cluster.attempt('MigrateVolume', TO_Q)?.details[0]).toMatch(/stay in their pool.*: s$/)
    cluster.run('MigrateVolume', 'v', { ...TO_Q, leaveSnapshots: true })
    cluster.settle()
    await cluster.script('snapshot restore s --volume old')
    expect([placesOf(cluster), placesOf(cluster, 'old')]).toEqual(['a/q', 'a/p'])
  })

  it('may leave a snapshot outside the new storage class, in which case a volume restored from that snapshot has no class', async () => {
    const cluster = await unreplicated(SNAPSHOT, 'class create gold --pool q')
    const vmDiskLimits = { iops: 100, bytesPerSecond: 0 }
    const spec = { ...cluster.state.classes.get('gold')!.spec, vmDiskLimits }
    cluster.run('UpdateClass', 'gold', { name: 'gold', spec, expectedResourceVersion: 0 })
    cluster.run('MigrateVolume', 'v', { volume: 'v', storageClass: 'gold', leaveSnapshots: true })
    cluster.settle()

    const restore = { snapshot: 's', volume: 'old', sizeBytes: 0, labels: {} }
    const { notes } = cluster.run('RestoreSnapshot', 'old', restore)
    cluster.settle()

    expect(notes).toEqual([
      "the I/O limits of the source's storage class do not apply",
      expect.stringContaining('keelson volume migrate --class gold'),
    ])
    expect([placesOf(cluster), placesOf(cluster, 'old')]).toEqual(['a/q', 'a/p'])
    expect(cluster.state.volumes.get('old')!.spec).toMatchObject({ storageClass: '', pool: '' })
  })

  it('warns of the snapshots that stay behind if the old node fails after the switch', async () => {
    const cluster = await unreplicated(SNAPSHOT)
    await runSteps(cluster, REMOTE_ACCESS)

    const { operation } = cluster.run('MigrateVolume', 'v', { volume: 'v', nodes: ['b'] })
    runUntil(cluster, 'Cleaning')
    await cluster.script('node offline a')

    expect(resultOf(cluster, operation)).toBe('Succeeded: migrated to b/p; node a is offline')
    expect(warningsOf(cluster)).toEqual([
      'node a is offline; to try again: keelson volume replica migrate v --node a',
    ])

    cluster.run('SetNodePhase', 'a', { node: 'a', phase: 'Online', reason: '' })
    cluster.settle()
    await cluster.script('volume move v --from a')
    cluster.settle()
    expect(cluster.state.snapshots.get('s')!.status.replicas).toMatchObject([{ node: 'b' }])
  })

  it('refuses other uses of the source and target volumes while it runs', async () => {
    const cluster = await unreplicated()
    cluster.run('MigrateVolume', 'v', { volume: 'v', replicas: 2 })
    runUntil(cluster, 'Copying')
    expect(cluster.state.volumes.size).toBe(2)

    for (const name of cluster.state.volumes.sortedIds()) {
      for (const line of [
        `vm create web --volumes ${name}`,
        `volume attach ${name} --node a`,
        `volume resize ${name} --size 2GiB`,
        `volume delete ${name}`,
      ]) {
        await expect(cluster.script(line), line).rejects.toThrow(/being migrated|new copy of/)
      }
    }
  })

  it.each(['vm update web --policy Halted', 'vm delete web'])(
    'fails and leaves the volume in its old pool if its VM is stopped or deleted during the copy ("%s")',
    async (line) => {
      const cluster = await unreplicated(VM)
      const { operation } = cluster.run('MigrateVolume', 'v', TO_Q)
      runUntil(cluster, 'Copying')
      await cluster.script(line)
      expect(resultOf(cluster, operation)).toMatch(/^Failed: VM "web" .*; the volume stays on a\/p/)
      expect(cluster.state.volumes.sortedIds()).toEqual(['v'])
    },
  )
})

describe('a VM with unreplicated disks', () => {
  it.each([[[]], [[SNAPSHOT]]])(
    'moves with its disks and keeps running when its node is drained (extra setup: %j)',
    async (prepare) => {
      const cluster = await unreplicated(
        'volume create w --nodes a,b,c --pool q',
        'pool c q ZFS_THIN 100GiB',
        ...prepare,
        'vm create web --volumes v,w',
      )

      const { run, state } = cluster
      const { drain, operation } = run('DrainNode', 'a', { node: 'a', concurrency: 0 })
      expect(drain?.blockers).toEqual([])

      for (const _ of cluster.steps()) {
        expect(state.virtualMachines.get('web')!.status.engine?.phase).toBe('Running')
      }

      expect(resultOf(cluster, operation)).toMatch(/^Succeeded: .*a is empty/)
      expect([placesOf(cluster), placesOf(cluster, 'w')]).toEqual([
        expect.stringMatching(/^c\/.$/),
        'c/q',
      ])

      for (const { status } of state.snapshots.values()) {
        expect(status.replicas).toMatchObject([{ node: 'c' }])
      }
    },
  )

  it('takes the scheduled snapshots of its disks along in a drain', async () => {
    const cluster = await unreplicated(VM)
    const { run, settle } = cluster
    const labels = { [EXPENDABLE_LABEL]: 'true' }
    run('CreateSnapshot', 'hourly', { name: 'hourly', labels, volume: 'v' })
    settle()

    const { deletions, drain } = run('DrainNode', 'a', { node: 'a', concurrency: 0 })
    expect([deletions, drain?.blockers]).toEqual([undefined, []])
    settle()
    expect(placesOf(cluster)).not.toBe('a/p')

    const copies = cluster.state.snapshots.get('hourly')!.status.replicas
    expect(copies.map(({ node, pool }) => `${node}/${pool}`)).toEqual([placesOf(cluster)])
  })

  it('cannot be live-migrated if no other node can store its disks, and the error does not suggest a restart', async () => {
    const { attempt } = await unreplicated('volume create w --pool q', 'vm create web --volumes w')
    const refusal = attempt('MoveVirtualMachine', { name: 'web', toNode: '', withLocalDisks: true })
    expect(refusal?.message).toMatch(/cannot be migrated live to \w+: /)
    expect(refusal?.details).toEqual([])
  })

  it('keeps its disk in the original pool if its live migration is cancelled while the disk is being copied', async () => {
    const cluster = await unreplicated(VM)
    const move = { name: 'web', toNode: 'b' }
    expect(cluster.attempt('MoveVirtualMachine', move)?.details[0]).toContain('--with-local-disks')

    const { operation = '' } = cluster.run('MoveVirtualMachine', 'web', {
      ...move,
      withLocalDisks: true,
    })

    runUntil(cluster, 'Copying')
    cluster.run('CancelOperation', '', { name: operation })
    cluster.settle()
    expect([cluster.state.volumes.size, placesOf(cluster)]).toEqual([1, 'a/p'])
  })
})
