import type { DesiredState } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import {
  abilities,
  desiredPool,
  desiredReplica,
  desiredSnapshot,
  desiredState,
  listed,
  MIB,
  showPlan as show,
  snapshot,
  storageView,
  volume,
} from './fixture.ts'
import { newlyProvisionedItems, planStorage, stepsOf } from './plan.ts'
import type { NodeStorageView } from './view.ts'

const vanished = { kind: 'Unlisted', problem: 'gone', state: 'Lost' } as const
const fresh = { kind: 'Unlisted', problem: 'not there', state: 'New' } as const
const silent = { kind: 'Unlisted', problem: 'stuck', state: 'Silent' } as const
const asked = 'its removal was requested'

interface Case {
  readonly title: string
  readonly desired: DesiredState
  readonly view: NodeStorageView
  readonly expected: readonly string[]
}

const pools: readonly Case[] = [
  {
    title: 'prepares a pool that is not there yet',
    desired: desiredState(),
    view: storageView({ p1: fresh }),
    expected: [
      'PreparePool pool/p1: it has not been prepared yet',
      'pool/p1 Pending being prepared',
    ],
  },
  {
    title: 'fails a pool that has vanished, and tries to prepare it again',
    desired: desiredState(),
    view: storageView({ p1: vanished }),
    expected: ['PreparePool pool/p1: gone', 'pool/p1 Failed gone'],
  },
  {
    title: 'plans no step for an unresponsive pool',
    desired: desiredState({ pools: [desiredPool('p1'), desiredPool('p2', { intent: 'Absent' })] }),
    view: storageView({ p1: silent, p2: silent }),
    expected: ['pool/p1 Failed stuck', 'pool/p2 Pending cannot be removed: stuck'],
  },
  {
    title: 'plans no step for a pool before its first scan',
    desired: desiredState({ replicas: [desiredReplica('v1')] }),
    view: storageView({}),
    expected: ['pool/p1 Pending not checked yet', 'replica/v1 Pending waiting for pool p1'],
  },
  {
    title: 'adds a missing disk to a pool, which stays Ready',
    desired: desiredState(),
    view: storageView({ p1: listed({ repair: '/dev/sdc is not in the pool yet' }) }),
    expected: ['PreparePool pool/p1: /dev/sdc is not in the pool yet', 'pool/p1 Ready'],
  },
  {
    title: 'fails a pool of an unsupported kind',
    desired: desiredState({ pools: [desiredPool('p1', { kind: 'ZFS' })] }),
    view: storageView({ p1: fresh }),
    expected: ['pool/p1 Failed this node does not support ZFS pools'],
  },
  {
    title: 'removes an empty pool',
    desired: desiredState({ pools: [desiredPool('p1', { intent: 'Absent' })] }),
    view: storageView({ p1: listed() }),
    expected: [`RemovePool pool/p1: ${asked}`, 'pool/p1 Pending being removed'],
  },
  {
    title: 'removes a pool only after its volumes',
    desired: desiredState({
      pools: [desiredPool('p1', { intent: 'Absent' })],
      replicas: [desiredReplica('v1', { intent: 'Absent' })],
    }),
    view: storageView({ p1: listed({ volumes: [volume('v1')] }) }),
    expected: [
      `RemoveReplica replica/v1: ${asked}`,
      'pool/p1 Pending waiting for 1 volume(s) and snapshot(s)',
      'replica/v1 Pending being removed',
    ],
  },
  {
    title: 'refuses to remove a pool that holds a volume outside the desired state',
    desired: desiredState({ pools: [desiredPool('p1', { intent: 'Absent' })] }),
    view: storageView({ p1: listed({ missing: ['v9'] }) }),
    expected: [
      'pool/p1 Failed still holds, outside the desired state, 1 volume(s) and snapshot(s)',
    ],
  },
  {
    title: 'reports a removed pool and its replicas as Absent',
    desired: desiredState({
      pools: [desiredPool('p1', { intent: 'Absent' })],
      replicas: [desiredReplica('v1', { intent: 'Absent' })],
    }),
    view: storageView({ p1: { kind: 'Removed' } }),
    expected: ['pool/p1 Absent', 'replica/v1 Absent'],
  },
]

const replicas: readonly Case[] = [
  {
    title: 'creates a replica',
    desired: desiredState({ replicas: [desiredReplica('v1')] }),
    view: storageView({ p1: listed() }),
    expected: [
      'EnsureReplica replica/v1: it does not exist yet',
      'pool/p1 Ready',
      'replica/v1 Pending being created',
    ],
  },
  {
    title: 'plans no step for a replica that already matches its desired state',
    desired: desiredState({ replicas: [desiredReplica('v1', { provisioned: true })] }),
    view: storageView({ p1: listed({ volumes: [volume('v1')] }) }),
    expected: ['pool/p1 Ready', 'replica/v1 Ready'],
  },
  {
    title: 'attaches a replica after a reboot',
    desired: desiredState({ replicas: [desiredReplica('v1', { provisioned: true })] }),
    view: storageView({ p1: listed({ volumes: [volume('v1', { ready: false })] }) }),
    expected: [
      'EnsureReplica replica/v1: it is not attached',
      'pool/p1 Ready',
      'replica/v1 Pending being attached',
    ],
  },
  {
    title: 'grows a replica, which stays usable meanwhile',
    desired: desiredState({
      replicas: [desiredReplica('v1', { sizeBytes: 2 * MIB, provisioned: true })],
    }),
    view: storageView({ p1: listed({ volumes: [volume('v1')] }) }),
    expected: [
      'EnsureReplica replica/v1: it has 1 MiB, but 2 MiB is requested',
      'pool/p1 Ready',
      'replica/v1 Ready growing to 2 MiB',
    ],
  },
  {
    title: 'plans no resize for a replica whose volume is larger than requested',
    desired: desiredState({
      replicas: [
        desiredReplica('v1', { sizeBytes: 4096, provisioned: true }),
        desiredReplica('v2', { sizeBytes: MIB - 1, provisioned: true }),
      ],
    }),
    view: storageView({ p1: listed({ volumes: [volume('v1'), volume('v2')] }) }),
    expected: ['pool/p1 Ready', 'replica/v1 Ready', 'replica/v2 Ready'],
  },
  {
    title: 'repairs a usable replica, which stays Ready',
    desired: desiredState({ replicas: [desiredReplica('v1', { provisioned: true })] }),
    view: storageView({
      p1: listed({ volumes: [volume('v1', { repair: 'its blocks are not kept' })] }),
    }),
    expected: [
      'EnsureReplica replica/v1: its blocks are not kept',
      'pool/p1 Ready',
      'replica/v1 Ready',
    ],
  },
  {
    title: 'never recreates a replica whose data is lost, and reports any leftovers',
    desired: desiredState({
      replicas: [desiredReplica('v1', { provisioned: true }), desiredReplica('v2')],
    }),
    view: storageView({
      p1: listed({ missing: ['v2'], orphans: ['/dev/loop7 over v2.img (deleted)'] }),
    }),
    expected: [
      'pool/p1 Ready',
      'replica/v1 Failed the data of volume v1 is gone from pool p1; it is not created again',
      'replica/v2 Failed the data of volume v2 is gone from pool p1; it is not created again; found: /dev/loop7 over v2.img (deleted)',
    ],
  },
  {
    title: 'fails an existing replica when its pool vanishes, and keeps a new one Pending',
    desired: desiredState({
      replicas: [desiredReplica('v1'), desiredReplica('v2', { provisioned: true })],
    }),
    view: storageView({ p1: vanished }),
    expected: [
      'PreparePool pool/p1: gone',
      'pool/p1 Failed gone',
      'replica/v1 Pending waiting for pool p1: gone',
      'replica/v2 Failed waiting for pool p1: gone',
    ],
  },
  {
    title: 'does not report a deleted replica as Absent while its pool cannot be scanned',
    desired: desiredState({ replicas: [desiredReplica('v1', { intent: 'Absent' })] }),
    view: storageView({ p1: vanished }),
    expected: [
      'PreparePool pool/p1: gone',
      'pool/p1 Failed gone',
      'replica/v1 Pending waiting for pool p1: gone',
    ],
  },
  {
    title: 'removes deleted replicas that the pool still lists, and reports the rest as Absent',
    desired: desiredState({
      replicas: ['v1', 'v2', 'v3'].map((uid) => desiredReplica(uid, { intent: 'Absent' })),
    }),
    view: storageView({ p1: listed({ volumes: [volume('v1')], missing: ['v2'] }) }),
    expected: [
      `RemoveReplica replica/v1: ${asked}`,
      `RemoveReplica replica/v2: ${asked}`,
      'pool/p1 Ready',
      'replica/v1 Pending being removed',
      'replica/v2 Pending being removed',
      'replica/v3 Absent',
    ],
  },
  {
    title: 'makes no decision about an item whose last step failed, until the next scan',
    desired: desiredState({
      replicas: [desiredReplica('v1', { intent: 'Absent' }), desiredReplica('v2')],
      snapshots: [desiredSnapshot('s1', { volumeUid: 'v2' })],
    }),
    view: storageView({ p1: listed({ uncertain: ['replica/v1', 'replica/v2', 'snapshot/s1'] }) }),
    expected: [
      'pool/p1 Ready',
      'replica/v1 ? Pending being checked again',
      'replica/v2 ? Pending being checked again',
      'snapshot/s1 ? Pending being checked again',
    ],
  },
  {
    title: 'restores from a local snapshot, waits for a pending one, and fails on a missing one',
    desired: desiredState({
      replicas: [
        desiredReplica('v1', { provisioned: true }),
        desiredReplica('v2', { sourceSnapshotUid: 's1' }),
        desiredReplica('v3', { sourceSnapshotUid: 's2' }),
        desiredReplica('v4', { sourceSnapshotUid: 's3' }),
        desiredReplica('v5', { sourceSnapshotUid: 's4' }),
      ],
      snapshots: [
        desiredSnapshot('s1', { provisioned: true }),
        desiredSnapshot('s2'),
        desiredSnapshot('s4', { provisioned: true }),
      ],
    }),
    view: storageView({ p1: listed({ volumes: [volume('v1')], snapshots: [snapshot('s1')] }) }),
    expected: [
      'EnsureReplica replica/v2: it does not exist yet',
      'CreateSnapshot snapshot/s2: it does not exist yet',
      'pool/p1 Ready',
      'replica/v1 Ready',
      'replica/v2 Pending being restored',
      'replica/v3 Pending waiting for snapshot s2',
      'replica/v4 Failed snapshot s3 is not on this node',
      'replica/v5 Failed snapshot s4 is not on this node',
      'snapshot/s1 Ready',
      'snapshot/s2 Pending being taken',
      'snapshot/s4 Failed its data is gone from pool p1; it is not taken again',
    ],
  },
  {
    title: 'creates nothing in a pool that is being removed, but still attaches its volumes',
    desired: desiredState({
      pools: [desiredPool('p1', { intent: 'Absent' })],
      replicas: [desiredReplica('v1', { provisioned: true }), desiredReplica('v2')],
      snapshots: [desiredSnapshot('s1')],
    }),
    view: storageView({ p1: listed({ volumes: [volume('v1', { ready: false })] }) }),
    expected: [
      'EnsureReplica replica/v1: it is not attached',
      'pool/p1 Pending waiting for 1 volume(s) and snapshot(s)',
      'replica/v1 Pending being attached',
      'replica/v2 Failed its pool p1 is being removed',
      'snapshot/s1 Failed its pool p1 is being removed',
    ],
  },
  {
    title: 'fails replicas without DRBD support, instead of serving unreplicated data',
    desired: desiredState({
      replicas: [
        desiredReplica('v1', { drbdNodeId: 0 }),
        desiredReplica('v2', { role: 'TieBreaker', poolUid: '' }),
        desiredReplica('v3', { role: 'Diskless', poolUid: '', intent: 'Absent' }),
        desiredReplica('v4', { drbdNodeId: 1, intent: 'Absent' }),
      ],
    }),
    view: storageView({ p1: listed({ volumes: [volume('v4')] }) }),
    expected: [
      `RemoveReplica replica/v4: ${asked}`,
      'pool/p1 Ready',
      'replica/v1 Failed this agent cannot replicate: it has no DRBD support',
      'replica/v2 Failed this agent cannot serve TieBreaker replicas: it has no DRBD support',
      'replica/v3 Absent',
      'replica/v4 Pending being removed',
    ],
  },
  {
    title: 'fails a replica whose pool is not in the desired state',
    desired: desiredState({ replicas: [desiredReplica('v1', { poolUid: 'p9' })] }),
    view: storageView({ p1: listed() }),
    expected: ['pool/p1 Ready', 'replica/v1 Failed its pool p9 is not in the desired state'],
  },
]

describe.each([
  ['pools', pools],
  ['replicas', replicas],
])('planning %s', (_, cases) => {
  it.each(cases)('$title', ({ desired, view, expected }) => {
    expect(show(desired, view)).toEqual(expected)
  })
})

describe('a storage plan', () => {
  it('reports items outside the desired state as orphans, and plans no step for them', () => {
    const view = storageView({
      p1: listed({
        volumes: [volume('v1'), volume('v8')],
        snapshots: [snapshot('s8')],
        missing: ['v9'],
        orphans: ['notes.txt'],
      }),
    })

    const planned = planStorage(desiredState({ replicas: [desiredReplica('v1')] }), view, abilities)
    expect(stepsOf(planned)).toEqual([])
    expect(planned.pools[0]?.observed.orphans).toEqual([
      'volume v8 (v8)',
      'snapshot s8 (s8)',
      'lost volume (v9)',
      'notes.txt',
    ])
  })

  it('keeps working on new volumes and snapshots, but reports them as Pending until the node has recorded their creation', () => {
    const desired = desiredState({
      replicas: [
        desiredReplica('v1'),
        desiredReplica('v2', { sourceSnapshotUid: 's1' }),
        desiredReplica('v3', { intent: 'Absent' }),
      ],
      snapshots: [desiredSnapshot('s1'), desiredSnapshot('s2')],
    })

    const volumes = [volume('v1'), volume('v2', { ready: false }), volume('v3')]
    const view = storageView({ p1: listed({ volumes, snapshots: [snapshot('s1')] }) })
    expect(show(desired, view)).toEqual([
      `RemoveReplica replica/v3: ${asked}`,
      'EnsureReplica replica/v2: it is not attached',
      'CreateSnapshot snapshot/s2: it does not exist yet',
      'pool/p1 Ready',
      'replica/v1 Pending being created',
      'replica/v2 Pending being restored',
      'replica/v3 Pending being removed',
      'snapshot/s1 Pending being taken',
      'snapshot/s2 Pending being taken',
    ])
    expect(newlyProvisionedItems(planStorage(desired, view, abilities))).toEqual([
      { kind: 'Replica', uid: 'v1', poolUid: 'p1' },
      { kind: 'Replica', uid: 'v2', poolUid: 'p1' },
      { kind: 'Snapshot', uid: 's1', poolUid: 'p1' },
    ])
  })

  it('orders steps as removals, pools, existing volumes, new volumes, snapshots', () => {
    const desired = desiredState({
      pools: [desiredPool('p1'), desiredPool('p2')],
      replicas: [
        desiredReplica('new'),
        desiredReplica('old', { intent: 'Absent' }),
        desiredReplica('v1', { provisioned: true }),
        desiredReplica('detached', { provisioned: true }),
      ],
      snapshots: [desiredSnapshot('s1'), desiredSnapshot('s2', { intent: 'Absent' })],
    })

    const view = storageView({
      p1: listed({
        volumes: [volume('old'), volume('v1'), volume('detached', { ready: false })],
        snapshots: [snapshot('s2')],
      }),
      p2: fresh,
    })

    const steps = stepsOf(
      planStorage(desired, view, abilities, { reclaimDue: new Set(['p1', 'p2']) }),
    )

    expect(steps.map(({ item }) => item)).toEqual([
      'snapshot/s2',
      'replica/old',
      'pool/p2',
      'replica/detached',
      'replica/new',
      'snapshot/s1',
      'reclaim/p1',
    ])
  })

  it('allows a pool whose storage has vanished to be removed only if the desired state lists no replica or snapshot in it', () => {
    const lost = (desired: DesiredState) =>
      stepsOf(planStorage(desired, storageView({ p1: vanished }), abilities)).map((step) =>
        step.type === 'RemovePool' ? step.lost : step.type,
      )

    const leaving = [desiredPool('p1', { intent: 'Absent' })]
    expect(lost(desiredState({ pools: leaving }))).toEqual([true])
    expect(lost(desiredState({ pools: leaving, replicas: [desiredReplica('v1')] }))).toEqual([
      false,
    ])
    expect(lost(desiredState({ pools: leaving, snapshots: [desiredSnapshot('s1')] }))).toEqual([
      false,
    ])
  })

  it('marks an existing volume as provisioned in its step, so that the storage driver cannot recreate the volume empty', () => {
    const desired = desiredState({ replicas: [desiredReplica('v1'), desiredReplica('v2')] })
    const view = storageView({ p1: listed({ volumes: [volume('v1', { ready: false })] }) })
    const provisioned = stepsOf(planStorage(desired, view, abilities)).map((step) =>
      step.type === 'EnsureReplica' ? [step.volume.uid, step.volume.provisioned] : [],
    )

    expect(provisioned).toEqual([
      ['v1', true],
      ['v2', false],
    ])
  })

  it('creates the volume of a DRBD replica on an agent that only simulates replication', () => {
    const desired = desiredState({ replicas: [desiredReplica('v1', { drbdNodeId: 0 })] })
    const can = { ...abilities, replication: true }
    expect(show(desired, storageView({ p1: listed() }), can)[0]).toContain(
      'EnsureReplica replica/v1',
    )
  })
})
