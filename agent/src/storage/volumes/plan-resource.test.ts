import type { DesiredReplica, DesiredReplication, PeerState } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import type { ResourceState } from '../drbd/index.ts'
import { withholdConfigured, withholdEpoch } from './epochs.ts'
import {
  desiredPool,
  desiredReplica,
  desiredSnapshot,
  desiredState,
  listed,
  MIB,
  storageView,
  volume,
} from './fixture.ts'
import { planStorage, stepsOf } from './plan.ts'
import type { ReplicationView } from './plan-context.ts'

const METADATA_BYTES = 4096
const able = { poolKinds: new Set(['FILE_THIN']), replication: true }

const replication: DesiredReplication = {
  address: '10.0.0.1',
  peers: [{ node: 'n2', nodeId: 1, address: '10.0.0.2', port: 7000, minor: 1000, role: 'Diskful' }],
  secret: 's',
  protocol: 'C',
  quorum: false,
  onNoQuorum: 'SuspendIO',
  options: {},
  primary: false,
  syncPaused: false,
  parked: false,
  verifyToken: '',
  discardChanges: false,
  useOldData: false,
}

function wanted(more: Partial<DesiredReplica> = {}): DesiredReplica {
  const numbers = { drbdNodeId: 0, drbdMinor: 1000, drbdPort: 7000 }
  return desiredReplica('v1', { ...numbers, replication, provisioned: true, ...more })
}

function peer(more: Partial<PeerState> = {}): PeerState {
  return {
    node: 'n2',
    connection: 'Connected',
    role: 'Secondary',
    disk: 'UpToDate',
    replication: 'Established',
    outOfSyncBytes: 0,
    ...more,
  }
}

function resource(more: Partial<ResourceState> = {}): ResourceState {
  return {
    uid: 'v1',
    name: 'v1',
    minor: 1000,
    sizeBytes: MIB,
    kernelDevice: '/dev/drbd1000',
    devicePath: '/run/keelson/volumes/v1',
    configHash: '',
    verifyToken: '',
    role: 'Secondary',
    disk: 'UpToDate',
    suspended: [],
    peers: [peer()],
    ...more,
  }
}

/** A DRBD view with the resource `state`, if there is one, and the pending change `lack`. */
function view(state?: ResourceState, lack?: string): ReplicationView {
  return {
    list: () => new Map(state ? [[state.uid, state]] : []),
    pendingChange: () => lack,
    isConfigured: () => true,
    backingBytes: (sizeBytes) => sizeBytes + METADATA_BYTES,
  }
}

const made = volume('v1', { sizeBytes: MIB + METADATA_BYTES, devicePath: '/dev/group/v1' })

function planOne(
  replica: DesiredReplica,
  seen: ReplicationView,
  volumes = [made],
  filesystems = new Map<string, string>(),
) {
  const desired = desiredState({ replicas: [replica] })
  const planned = planStorage(desired, storageView({ p1: listed({ volumes }) }), able, {
    replication: seen,
    filesystems,
  })

  const [step] = stepsOf(planned)
  return { step, one: planned.replicas[0]!, observed: planned.replicas[0]!.observed }
}

describe("the epoch (desired-state version) that a replica's status acknowledges", () => {
  const attached = wanted({ replication: { ...replication, primary: true, epoch: 4 } })
  const detached = wanted({ replication: { ...replication, epoch: 5 } })

  it('is reported only after DRBD has listed its resources', () => {
    expect(planOne(detached, view(resource())).observed.epoch).toBe(5)
    expect(planOne(detached, { ...view(), list: () => undefined }).observed.epoch).toBe(0)
  })

  it('is withheld while a promotion from an earlier epoch is running', () => {
    const promoting = planOne(attached, view(resource(), 'is not primary'))
    const { observed } = planOne(detached, view(resource()))

    expect(withholdEpoch(observed, promoting.step).epoch).toBe(0)
    expect(withholdEpoch(observed, undefined).epoch).toBe(5)
    expect(withholdEpoch(promoting.observed, promoting.step).epoch).toBe(4)
  })
})

describe('a DRBD replica', () => {
  it('starts by creating a backing device that has space for DRBD metadata and is hidden from consumers', () => {
    const { observed, step } = planOne(wanted({ provisioned: false }), view(), [])
    expect(observed).toMatchObject({ phase: 'Pending', devicePath: '', sizeBytes: 0 })
    expect(step).toMatchObject({
      type: 'EnsureReplica',
      volume: { sizeBytes: MIB + METADATA_BYTES, backing: true },
    })
  })

  it('is demoted after losing its disk, once it should no longer be Primary', () => {
    const used = { replication: { ...replication, primary: true } }
    const primary = view(resource({ role: 'Primary', disk: 'Diskless' }))
    expect(planOne(wanted(used), primary, []).step).toBeUndefined()
    expect(planOne(wanted(), primary, []).step).toMatchObject({ type: 'DemoteResource', uid: 'v1' })
    expect(planOne(wanted(), view(resource()), []).step).toBeUndefined()
  })

  it('reports its role and peers with an unknown disk state while its pool is unresponsive', () => {
    const used = wanted({ replication: { ...replication, primary: true } })
    const silent = storageView({
      p1: { kind: 'Unlisted', problem: 'no answer', state: 'Silent' },
    })

    const observe = (role: ResourceState['role'], connection = 'Connected') =>
      planStorage(desiredState({ replicas: [used] }), silent, able, {
        replication: view(resource({ role, peers: [peer({ connection })] })),
      }).replicas[0]!.observed

    expect(observe('Primary')).toMatchObject({
      phase: 'Failed',
      replication: { role: 'Primary', disk: 'DUnknown' },
    })
    expect(observe('Secondary').replication).toMatchObject({
      disk: 'DUnknown',
      peers: [{ connection: 'Connected' }],
    })
    expect(observe('Secondary', 'Connecting').replication).toBeUndefined()
  })

  it('grows its backing device only while DRBD has that device attached and can move its metadata', () => {
    const larger = wanted({ sizeBytes: 2 * MIB })
    const grown = { type: 'EnsureReplica', volume: { sizeBytes: 2 * MIB + METADATA_BYTES } }
    for (const disk of ['UpToDate', 'Outdated', 'Inconsistent']) {
      expect(planOne(larger, view(resource({ disk }))).step).toMatchObject(grown)
    }

    for (const disk of ['Unconfigured', 'Diskless', 'Attaching']) {
      const { step } = planOne(larger, view(resource({ disk }), 'is not up'))
      expect(step).toMatchObject({ type: 'EnsureResource', resource: { sizeBytes: MIB } })
    }

    // An agent that has lost its records does not know the previous size.
    expect(planOne(larger, view(undefined, 'is not up')).step).toMatchObject({
      type: 'EnsureResource',
    })
    expect(planOne({ ...larger, provisioned: false }, view()).step).toMatchObject(grown)
  })

  it('is promoted or demoted before its thick backing volume grows, because zeroing the new space is slow', () => {
    const stepFor = (primary: boolean, role: ResourceState['role']) => {
      const desired = desiredState({
        pools: [desiredPool('p1', { kind: 'LVM' })],
        replicas: [wanted({ sizeBytes: 2 * MIB, replication: { ...replication, primary } })],
      })

      const seen = storageView({ p1: listed({ volumes: [made] }) })
      const inputs = { replication: view(resource({ role }), 'differs') }
      return planStorage(desired, seen, able, inputs).replicas[0]!.step
    }

    const roleChange = { type: 'EnsureResource', resource: { sizeBytes: MIB } }
    expect(stepFor(true, 'Secondary')).toMatchObject(roleChange)
    expect(stepFor(false, 'Primary')).toMatchObject(roleChange)
    expect(stepFor(true, 'Primary')).toMatchObject({ type: 'EnsureReplica', grows: true })
  })

  it('gets its DRBD resource once the backing device exists', () => {
    const { observed, step } = planOne(wanted({ provisioned: false }), view(undefined, 'is new'))
    expect(observed).toMatchObject({ phase: 'Pending', sizeBytes: 0 })
    expect(step).toMatchObject({
      type: 'EnsureResource',
      reason: 'is new',
      resource: { disk: '/dev/group/v1', sizeBytes: MIB, node: 'n1', minor: 1000, port: 7000 },
    })
  })

  it.each<[what: string, more: Partial<DesiredReplica>, blankBytes: number | undefined]>([
    ['new', { provisioned: false }, MIB + METADATA_BYTES],
    ['restored from a snapshot', { provisioned: false, sourceSnapshotUid: 's1' }, undefined],
    ['already provisioned', {}, undefined],
  ])(
    'is passed to the DRBD driver as blank only if its disk was never written (the replica is %s)',
    (_, more, blankBytes) => {
      const { step } = planOne(wanted(more), view(undefined, 'is new'))
      expect(step?.type === 'EnsureResource' && step.resource.blankBytes).toBe(blankBytes)
    },
  )

  it('reports Pending and a size of 0 until the node has recorded its creation', () => {
    const { observed, one } = planOne(wanted({ provisioned: false }), view(resource()))
    expect(one.created).toEqual({ kind: 'Replica', uid: 'v1', poolUid: 'p1' })
    expect(observed).toMatchObject({ phase: 'Pending', sizeBytes: 0 })

    for (const disk of ['Unconfigured', 'Diskless', 'Attaching']) {
      expect(planOne(wanted({ provisioned: false }), view(resource({ disk }))).one.created).toBe(
        undefined,
      )
    }

    const after = planOne(wanted(), view(resource()))
    expect(after.observed).toMatchObject({
      phase: 'Ready',
      sizeBytes: MIB,
      devicePath: '/run/keelson/volumes/v1',
      kernelDevice: '/dev/drbd1000',
    })
  })

  it.each<[name: string, state: Partial<ResourceState>, phase: string, message: string]>([
    ['is up to date', {}, 'Ready', ''],
    [
      'has lost the connection to its peer',
      { peers: [peer({ connection: 'Connecting', disk: 'DUnknown' })] },
      'Ready',
      '',
    ],
    [
      'is StandAlone',
      { peers: [peer({ connection: 'StandAlone', disk: 'DUnknown' })] },
      'Ready',
      'is disconnected from n2',
    ],
    [
      'is a resync target',
      {
        disk: 'Inconsistent',
        peers: [peer({ replication: 'SyncTarget', outOfSyncBytes: MIB / 4 })],
      },
      'Pending',
      'copying from n2: 75 %, 256 KiB left',
    ],
    [
      'syncs from the second of two peers',
      {
        disk: 'Inconsistent',
        peers: [
          peer({ replication: 'PausedSyncT', outOfSyncBytes: MIB }),
          peer({ node: 'n3', replication: 'SyncTarget', outOfSyncBytes: MIB / 4 }),
        ],
      },
      'Pending',
      'copying from n3: 75 %, 256 KiB left',
    ],
    [
      'has a paused resync',
      {
        disk: 'Inconsistent',
        peers: [peer({ replication: 'PausedSyncT', outOfSyncBytes: MIB })],
      },
      'Pending',
      'copying from n2: 0 %, 1 MiB left, resync paused',
    ],
    [
      'waits for its peer',
      { disk: 'Inconsistent', peers: [peer({ connection: 'Connecting' })] },
      'Pending',
      'Inconsistent, waiting for n2',
    ],
    ['lost its disk', { disk: 'Diskless' }, 'Failed', 'its disk is Diskless'],
  ])(
    'reports the phase and message that match its DRBD state when it %s',
    (_, state, phase, message) => {
      expect(planOne(wanted(), view(resource(state))).observed).toMatchObject({ phase, message })
    },
  )

  it('is taken down before its backing device is removed', () => {
    const leaving = wanted({ intent: 'Absent' })
    expect(planOne(leaving, view(resource())).step).toMatchObject({ type: 'RemoveResource' })
    expect(planOne(leaving, view()).step).toMatchObject({ type: 'RemoveReplica' })
    expect(planOne(leaving, view(), []).observed.phase).toBe('Absent')
  })

  it('gets no step until DRBD has reported its resources', () => {
    const silent: ReplicationView = { ...view(), list: () => undefined }
    for (const intent of ['Present', 'Absent'] as const) {
      const { observed, step } = planOne(wanted({ intent }), silent)
      expect(step).toBeUndefined()
      expect(observed.phase).toBe('Pending')
    }
  })

  it('is formatted once, before any consumer may use it', () => {
    const replica = wanted({ filesystem: 'ext4' })
    const asked: boolean[] = []
    const seen = (state: ResourceState): ReplicationView => ({
      ...view(state),
      pendingChange: ({ replication: { primary } }) => {
        asked.push(primary)
        return primary === (state.role === 'Primary') ? undefined : 'has another role'
      },
    })

    expect(planOne(replica, seen(resource())).step).toMatchObject({ type: 'EnsureResource' })

    const primary = planOne(replica, seen(resource({ role: 'Primary' })))
    expect(primary.step).toMatchObject({
      type: 'MakeFilesystem',
      device: '/dev/drbd1000',
      resource: { replication: { primary: false } },
    })
    expect(primary.observed).toMatchObject({ phase: 'Pending' })
    expect(asked).toEqual([true, true])

    const known = new Map([['v1', 'ext4']])
    const done = planOne(replica, seen(resource({ role: 'Primary' })), [made], known)
    expect(done.step).toMatchObject({ type: 'EnsureResource', reason: 'has another role' })
    expect(done.observed).toMatchObject({ filesystem: 'ext4', phase: 'Ready' })
  })
})

describe('a diskless replica', () => {
  it('is Ready when it reaches an UpToDate peer', () => {
    const witness = wanted({ role: 'TieBreaker', poolUid: '', provisioned: false })
    const { observed } = planOne(witness, view(resource({ disk: 'Diskless' })), [])
    expect(observed).toMatchObject({ phase: 'Ready', sizeBytes: 0 })
    const alone = resource({ disk: 'Diskless', peers: [peer({ disk: 'DUnknown' })] })
    expect(planOne(witness, view(alone), []).observed.phase).toBe('Pending')
  })
})

describe('a snapshot that requires its volume to have no writer', () => {
  const snapshots = [desiredSnapshot('s1', { quiet: true })]

  const taking = (state: ResourceState) => {
    const desired = desiredState({ replicas: [wanted()], snapshots })
    const seen = { replication: view(state), filesystems: new Map<string, string>() }
    return planStorage(desired, storageView({ p1: listed({ volumes: [made] }) }), able, seen)
      .snapshots[0]!
  }

  it.each([
    ['another node', resource({ peers: [peer({ role: 'Primary' })] }), 'n2'],
    ['this node', resource({ role: 'Primary' }), 'n1'],
  ])('is not taken while %s still has the volume open', (_, state, writer) => {
    expect(taking(state)).toMatchObject({
      observed: { phase: 'Pending', message: `waiting for ${writer} to release volume v1` },
    })
    expect(taking(state).step).toBeUndefined()
  })

  it('is taken as soon as no node is Primary', () => {
    expect(taking(resource()).step).toMatchObject({ type: 'CreateSnapshot' })
  })
})

it.each([
  [false, true],
  [true, false],
])(
  'the order to mark Outdated data as UpToDate needs a connected coordinator (unconfirmed: %s)',
  (isUnconfirmed, isPassedOn) => {
    const replica = wanted({ replication: { ...replication, clearOutdated: true } })
    const pools = storageView({ p1: listed({ volumes: [made] }) })
    const planned = planStorage(desiredState({ replicas: [replica] }), pools, able, {
      replication: view(resource({ disk: 'Outdated' }), 'is Outdated'),
      isUnconfirmed,
    })

    expect(stepsOf(planned)).toMatchObject([
      { resource: { replication: { clearOutdated: isPassedOn } } },
    ])
  },
)

describe("a replica's report of what the kernel has", () => {
  const guarded = wanted({ replication: { ...replication, copies: 2 } })

  it('repeats the copies and the verdict of the driver', () => {
    const applied = planOne(guarded, view(resource({ copies: 2 }))).observed
    expect(applied).toMatchObject({ configured: true, copies: 2 })

    const pending = planOne(guarded, { ...view(resource()), isConfigured: () => false }).observed
    expect(pending).toMatchObject({ configured: false, copies: 0 })
  })

  it('is not configured while a step for other copies is running', () => {
    const { observed, step } = planOne(guarded, view(resource(), 'differs'))
    const grant = planOne(wanted(), view(resource(), 'differs')).step

    expect(withholdConfigured(observed, guarded, grant).configured).toBe(false)
    expect(withholdConfigured(observed, guarded, step).configured).toBe(true)
  })

  it('is not configured by a stored state without copies, which 0.5.0 may have dropped', () => {
    const pools = storageView({ p1: listed({ volumes: [made] }) })
    const inputs = { replication: view(resource()), isUnconfirmed: true }
    const { replicas } = planStorage(desiredState({ replicas: [wanted()] }), pools, able, inputs)

    expect(replicas[0]!.observed.configured).toBe(false)
  })

  it('hides a promotion by the agent itself', () => {
    const { observed } = planOne(guarded, view(resource({ role: 'Primary', isPreparing: true })))
    expect(observed.replication?.role).toBe('Secondary')
  })
})

describe('a new volume that needs two copies', () => {
  const replica = wanted({ filesystem: 'ext4', replication: { ...replication, copies: 2 } })
  const apart = resource({ peers: [peer({ connection: 'Connecting', disk: 'DUnknown' })] })

  it('is formatted without quorum, but only beside its peers', () => {
    const copiesFor = (state: ResourceState) => {
      const { step } = planOne(replica, view(state, 'is not primary'))
      return step?.type === 'EnsureResource' && step.resource.replication.copies
    }

    expect(copiesFor(resource({ peers: [peer({ disk: 'Inconsistent' })] }))).toBe(undefined)
    expect(copiesFor(apart)).toBe(2)
  })

  it('reports no file system that a disconnected peer may lack', () => {
    const { observed } = planOne(replica, view(apart), [made], new Map([['v1', 'ext4']]))
    expect([observed.phase, observed.filesystem]).toEqual(['Pending', undefined])
  })
})

describe('a retired replica', () => {
  const retired = wanted({ replication: { ...replication, parked: true } })

  it('is taken down although its data is gone, and reports its role until then', () => {
    const { observed, step } = planOne(retired, view(resource({ role: 'Primary' }), 'is up'), [])
    expect(step).toMatchObject({ type: 'EnsureResource', resource: { disk: undefined } })
    expect(observed).toMatchObject({ phase: 'Failed', replication: { role: 'Primary' } })
  })

  it('is not created if it never existed', () => {
    const { observed, step } = planOne({ ...retired, provisioned: false }, view(), [])
    expect(step).toBeUndefined()
    expect(observed).toMatchObject({ phase: 'Pending', replication: { role: 'Secondary' } })
  })
})

it.each([
  ['UpToDate', true],
  ['Inconsistent', false],
  ['Diskless', false],
])(
  'an unproven writer that reaches all peers with a disk that is %s (promoted: %s)',
  (disk, primary) => {
    const replica = wanted({ replication: { ...replication, primary: true, unconfirmed: true } })

    expect(planOne(replica, view(resource({ disk }), 'is not primary')).step).toMatchObject({
      resource: { replication: { primary } },
    })
  },
)
