import { isRefusedPeer } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { applicableConfig } from './absent-peers.ts'
import { isConfigured } from './applied-config.ts'
import type { ResourceConfig } from './driver.ts'
import type { KernelPeer, KernelResource } from './kernel/index.ts'
import { findRecordUpdates, planResourceStep, type ResourcePlanInput } from './plan.ts'
import { peerRecordsOf, type ResourceRecord } from './records.ts'
import { configFixture } from './testing.ts'
import { profileOf } from './versions.ts'

const SIZE = configFixture().sizeBytes
const RECORD: ResourceRecord = {
  uid: 'volume-a',
  name: 'data',
  minor: 1000,
  sizeBytes: SIZE,
  peers: [{ node: 'n2', nodeId: 1 }],
  configHash: 'wanted',
  quorum: 0,
  hasMetadata: true,
  wasUpToDate: true,
  verifyToken: '',
  discarded: false,
  twoPrimariesUntil: 0,
}

/** Builds a kernel state from `Secondary UpToDate; Connected Established Secondary UpToDate`. */
function kernel(text: string, change: Partial<KernelResource> = {}): KernelResource {
  const [own = '', ...others] = text.split('; ')
  const [role = '', disk = ''] = own.split(' ')
  const device = {
    minor: 1000,
    disk,
    sizeBytes: SIZE,
    quorum: undefined,
    lowerPending: 0,
    upperPending: 0,
  }

  const peers = others.map((other, index): KernelPeer => {
    const [connection = '', replication = 'Off', peerRole = 'Unknown', peerDisk = 'DUnknown'] =
      other.split(' ')

    return {
      nodeId: index + 1,
      name: `n${index + 2}`,
      connection,
      replication,
      role: peerRole,
      disk: peerDisk,
      syncSuspended: [],
      outOfSyncBytes: 0,
      inFlight: 0,
    }
  })

  return { name: 'data', role, suspended: [], forcesIoFailures: false, device, peers, ...change }
}

type Wanted = Partial<ResourceConfig['replication']>

function situation(
  state: string | undefined,
  wanted: Wanted = {},
  change: Partial<ResourcePlanInput> = {},
): ResourcePlanInput {
  return {
    config: configFixture(1, {}, wanted),
    profile: profileOf('9.2.19', '9.22.0'),
    configHash: 'wanted',
    twoPrimaries: false,
    record: RECORD,
    kernel: state === undefined ? undefined : kernel(state),
    isDue: () => true,
    ...change,
  }
}

const [PEER] = configFixture().replication.peers
const TWO_PEERS = [PEER!, { ...PEER!, node: 'n3', nodeId: 2 }]

const HEALTHY = 'Secondary UpToDate; Connected Established Secondary UpToDate'
const FRESH = 'Secondary Inconsistent; Connected Established Secondary Inconsistent'

const peerWith = (disk: string) => `Connected Established Secondary ${disk}`
const SOURCE = peerWith('UpToDate')

describe('the DRBD step planner', () => {
  it.each<[string | undefined, Wanted, string | undefined]>([
    [undefined, {}, 'configure'],
    [undefined, { parked: true }, undefined],
    [HEALTHY, { parked: true }, 'takeDown'],
    [HEALTHY, {}, undefined],
    // Roles.
    [HEALTHY, { primary: true }, 'promote'],
    ['Primary UpToDate; Connected Established Secondary UpToDate', {}, 'demote'],
    ['Primary UpToDate; Connected Established Secondary Outdated', {}, 'resend'],
    ['Primary UpToDate; Connected Established Secondary UpToDate', { primary: true }, undefined],
    ['Secondary UpToDate; Connected Established Primary UpToDate', { primary: true }, undefined],
    ['Secondary UpToDate; Connecting', { primary: true }, 'promote'],
    ['Secondary Outdated; Connecting', { primary: true }, undefined],
    ['Secondary Outdated; Connecting', { primary: true, useOldData: true }, 'promote'],
    // An incomplete disk is put on record before any promotion.
    [
      'Secondary Inconsistent; Connected SyncTarget Secondary UpToDate',
      { primary: true },
      'remember',
    ],
    // Disks.
    ['Secondary Diskless; Connected Established Secondary UpToDate', {}, 'attach'],
    // Connections.
    ['Secondary UpToDate; Connecting', {}, undefined],
    ['Secondary UpToDate; StandAlone', {}, 'connect'],
    // DRBD 8.4 stops listing a peer after dropping its connection.
    ['Secondary UpToDate', {}, 'connect'],
    ['Secondary UpToDate', { peers: [] }, undefined],
    ['Secondary UpToDate; Connecting', { peers: [] }, 'disconnect'],
    ['Primary UpToDate; StandAlone', { primary: true, discardChanges: true }, 'discard'],
    ['Secondary UpToDate; StandAlone', { discardChanges: true }, 'discard'],
    ['Secondary UpToDate; Connecting', { discardChanges: true }, 'discard'],
    // Resync and verify.
    ['Secondary UpToDate; Connected SyncSource Secondary Inconsistent', {}, undefined],
    [HEALTHY, { syncPaused: true }, 'pauseSync'],
    [HEALTHY, { verifyToken: 'one' }, 'verify'],
    ['Secondary UpToDate; Connecting', { syncPaused: true }, 'pauseSync'],
    ['Secondary UpToDate; Connected SyncSource', { syncPaused: true }, undefined],
    ['Secondary UpToDate; Connected PausedSyncS', { syncPaused: true }, 'pauseSync'],
    ['Secondary Inconsistent; Connected SyncTarget', { syncPaused: true }, 'pauseSync'],
    ['Secondary UpToDate; Connecting', { verifyToken: 'one' }, undefined],
    [
      'Secondary UpToDate; Connected SyncSource Secondary Inconsistent',
      { verifyToken: 'one' },
      undefined,
    ],
  ])(
    'in the DRBD state "%s" with the desired settings %j, plans the step %s',
    (state, wanted, step) => {
      expect(planResourceStep(situation(state, wanted))?.step).toBe(step)
    },
  )

  it.each<[string, Wanted, string | undefined]>([
    ['Secondary Inconsistent; Connecting', {}, undefined],
    ['Secondary Inconsistent; Connecting', { useOldData: true }, undefined],
    ['Secondary Inconsistent; Connected SyncTarget Secondary UpToDate', {}, 'promote'],
    // A sole peer cannot be stale.
    ['Primary Inconsistent; Connecting', {}, undefined],
    ['Primary Inconsistent; Connecting; Connecting', { peers: TWO_PEERS }, 'detach'],
    [
      'Primary Inconsistent; Connecting; Connected SyncTarget Secondary Outdated',
      { peers: TWO_PEERS },
      'detach',
    ],
    [
      'Primary Inconsistent; Connecting; Connected SyncTarget Secondary UpToDate',
      { peers: TWO_PEERS },
      undefined,
    ],
    ['Primary Diskless; Connecting; Connecting', { peers: TWO_PEERS }, undefined],
    ['Primary Diskless; Connecting; StandAlone', { peers: TWO_PEERS }, 'connect'],
    [
      'Primary Diskless; Connecting; Connected Established Secondary UpToDate',
      { peers: TWO_PEERS },
      'attach',
    ],
    [`Primary Diskless; ${SOURCE}; ${peerWith('UpToDate')}`, { peers: TWO_PEERS }, 'attach'],
    [
      `Primary Inconsistent; ${SOURCE}; ${peerWith('Inconsistent')}`,
      { peers: TWO_PEERS },
      'detach',
    ],
    [`Primary Inconsistent; ${SOURCE}; ${peerWith('UpToDate')}`, { peers: TWO_PEERS }, undefined],
    [`Primary Diskless; ${SOURCE}; ${peerWith('Consistent')}`, { peers: TWO_PEERS }, undefined],
    [`Primary Diskless; ${SOURCE}; ${peerWith('Outdated')}`, { peers: TWO_PEERS }, undefined],
    [`Primary Diskless; ${SOURCE}; ${peerWith('Inconsistent')}`, { peers: TWO_PEERS }, undefined],
    [`Primary Diskless; ${SOURCE}; ${peerWith('Diskless')}`, { peers: TWO_PEERS }, 'attach'],
    ['Secondary Diskless; Connecting; Connecting', { peers: TWO_PEERS }, 'attach'],
    ['Primary UpToDate; Connected Established Secondary UpToDate', {}, 'remember'],
  ])(
    'for a writer that lacks its own data, in the state "%s" with %j, plans the step %s',
    (state, wanted, step) => {
      const record = { ...RECORD, lacksOwnData: true }
      const input = situation(state, { primary: true, ...wanted }, { record })

      expect(planResourceStep(input)?.step).toBe(step)
    },
  )

  it.each<[string, string | undefined]>([
    [FRESH, 'firstSync'],
    ['Secondary Inconsistent; Connecting', undefined],
    ['Secondary Inconsistent; Connected Off', undefined],
    ['Secondary Inconsistent; Connected Established Secondary UpToDate', undefined],
    ['Secondary Inconsistent; Connected Established Secondary Outdated', undefined],
    ['Secondary Inconsistent; Connected Established Secondary Consistent', undefined],
    ['Secondary Inconsistent; Connected SyncTarget Secondary UpToDate', undefined],
  ])(
    'starts the initial sync only if all replicas are connected and empty: in state "%s", plans %s',
    (state, step) => {
      const record = { ...RECORD, wasUpToDate: false }
      for (const firstSync of ['Skip', 'Full'] as const) {
        expect(planResourceStep(situation(state, { firstSync }, { record }))?.step).toBe(step)
      }

      expect(planResourceStep(situation(state, {}, { record }))?.step).toBe(undefined)

      // A replica that was once UpToDate is not new, regardless of its current disk state.
      expect(planResourceStep(situation(state, { firstSync: 'Full' }))?.step).toBe(undefined)
    },
  )

  it('creates metadata before any other step, and only once', () => {
    const fresh = { ...RECORD, hasMetadata: false }
    expect(planResourceStep(situation(undefined, {}, { record: undefined }))?.step).toBe(
      'makeMetadata',
    )
    expect(planResourceStep(situation(undefined, {}, { record: fresh }))?.step).toBe('makeMetadata')
    const config = configFixture(1, { disk: undefined })
    expect(planResourceStep(situation(undefined, {}, { record: undefined, config }))?.step).toBe(
      'configure',
    )
  })
  it('applies a changed configuration, even while the volume is in use', () => {
    const lack = planResourceStep(situation(HEALTHY, {}, { configHash: 'another' }))
    expect(lack).toEqual({
      step: 'configure',
      text: 'has an outdated configuration',
    })
  })
  it('resizes only when all diskful peers are connected and no resync is running', () => {
    const config = configFixture(1, { sizeBytes: 2 * SIZE })
    expect(planResourceStep(situation(HEALTHY, {}, { config }))?.step).toBe('resize')

    const copying = 'Secondary UpToDate; Connected SyncSource Secondary Inconsistent'
    expect(planResourceStep(situation(copying, {}, { config }))).toBe(undefined)

    const smaller = configFixture(1, { sizeBytes: SIZE / 2 })
    expect(planResourceStep(situation(HEALTHY, {}, { config: smaller }))).toBe(undefined)
  })
  it('does not repeat a failed step during its backoff', () => {
    const isDue = () => false
    const states = ['Secondary UpToDate; StandAlone', 'Secondary Diskless; Connecting']
    for (const state of states) {
      expect(planResourceStep(situation(state, {}, { isDue }))).toBe(undefined)
    }
  })
  it('does not promote without quorum', () => {
    const state = kernel(HEALTHY)
    const device = state.device && { ...state.device, quorum: false }
    const change = { kernel: { ...state, device } }
    expect(planResourceStep(situation(HEALTHY, { primary: true }, change))).toBe(undefined)
  })
})

it('the DRBD planner demotes one of two primaries when dual-primary mode has expired', () => {
  const both = 'Primary UpToDate; Connected Established Primary UpToDate'
  const step = (change: Partial<ResourcePlanInput> = {}) =>
    planResourceStep(situation(both, { primary: true }, change))?.step

  // DRBD refuses the new configuration until one primary is demoted.
  expect(step({ configHash: 'another' })).toBe('yield')
  expect(step({ isDue: (name) => name !== 'tryDemote' })).toBe('yield')
  expect(step({ twoPrimaries: true })).toBe(undefined)
  expect(step({ configHash: 'another', isDue: () => false })).toBe(undefined)

  const left = situation(both, { primary: false }, { configHash: 'another' })
  expect(planResourceStep(left)?.step).toBe('demote')
})

it('plans a reconnect for a StandAlone primary after the attempt to demote it has failed', () => {
  const alone = 'Primary UpToDate; StandAlone'

  const stepWithout = (...delayed: string[]) => {
    const isDue = (step: string): boolean => !delayed.includes(step)
    return planResourceStep(situation(alone, { primary: false }, { isDue }))?.step
  }

  expect(stepWithout()).toBe('tryDemote')
  expect(stepWithout('tryDemote')).toBe('connect')
  expect(stepWithout('tryDemote', 'connect')).toBe('demote')
})

it('the DRBD planner does not promote a node in dual-primary mode while no peer is connected', () => {
  const step = (state: string) =>
    planResourceStep(situation(state, { primary: true }, { twoPrimaries: true }))?.step

  expect(step('Secondary UpToDate; Connecting')).toBe(undefined)
  expect(step('Secondary UpToDate; Connected Established Primary UpToDate')).toBe('promote')
})

describe('updates of the resource record', () => {
  const news = (state: string, wanted: Wanted, record: Partial<ResourceRecord> = {}) =>
    findRecordUpdates(situation(state, wanted, { record: { ...RECORD, ...record } }))

  it('records a completed discard of split-brain changes, so that one request never discards twice', () => {
    expect(news(HEALTHY, { discardChanges: true })).toMatchObject({ discarded: true })
    const later = { ...RECORD, discarded: true }
    const apart = 'Secondary UpToDate; Connecting'
    const again = situation(apart, { discardChanges: true }, { record: later })
    expect(planResourceStep(again)).toBe(undefined)

    const alone = situation(
      'Secondary UpToDate; StandAlone',
      { discardChanges: true },
      { record: later },
    )

    expect(planResourceStep(alone)?.step).toBe('connect')
    expect(news(apart, {}, { discarded: true })).toMatchObject({ discarded: false })

    // The handshake is still comparing the data generations.
    const early = 'Secondary UpToDate; Connected Off'
    expect(news(early, { discardChanges: true })).toBe(undefined)
  })
  it('records an online verify that the peer started, on DRBD 8.4 only', () => {
    const state = 'Secondary UpToDate; Connected VerifyT Secondary UpToDate'
    const old = situation(state, { verifyToken: 'one' }, { profile: profileOf('8.4.11', '9.22.0') })
    expect(news(state, { verifyToken: 'one' })).toBe(undefined)
    expect(findRecordUpdates(old)).toMatchObject({ verifyToken: 'one' })
    expect(news(HEALTHY, { verifyToken: 'one' })).toBe(undefined)
  })
  it('records an extended dual-primary deadline', () => {
    const shared = { twoPrimariesUntil: 1_000, wasShared: true }
    expect(news(HEALTHY, { twoPrimariesUntil: 9_000 }, shared)).toMatchObject({
      twoPrimariesUntil: 9_000,
    })
    expect(news(HEALTHY, shared, shared)).toBe(undefined)

    // Dual-primary mode has expired, and is already turned off in the kernel.
    expect(news(HEALTHY, shared)).toBe(undefined)
  })
  it('records that the disk has been UpToDate', () => {
    expect(news(HEALTHY, {}, { wasUpToDate: false })).toMatchObject({ wasUpToDate: true })
  })
})

describe('a node without quorum', () => {
  const alone = kernel('Secondary UpToDate; Connecting')
  const isolated = { ...alone, device: { ...alone.device!, quorum: false } }
  const stepOf = (wanted: Wanted, change: Partial<ResourcePlanInput> = {}) =>
    planResourceStep(situation(undefined, wanted, { kernel: isolated, ...change }))?.step

  it("is promoted only with an administrator's quorum override, and only once per override", () => {
    const ordered = { primary: true, quorumOverride: 'one' }
    expect(stepOf({ primary: true, useOldData: true })).toBe(undefined)
    expect(stepOf(ordered)).toBe('promote')
    const news = findRecordUpdates(situation('Primary UpToDate; Connecting', ordered))
    expect(stepOf(ordered, { record: { ...RECORD, ...news } })).toBe(undefined)
  })

  it('is demoted before it is reconfigured, because reconfiguring would wait for its suspended I/O', () => {
    const change = { kernel: { ...isolated, role: 'Primary' }, configHash: 'another' }
    expect(stepOf({}, change)).toBe('demote')
  })
})

describe('an online verify', () => {
  const ordered = { verifyToken: 'one' }

  it('is no longer recorded as started after the peer disconnects, so that it runs again', () => {
    const record = { ...RECORD, ...ordered }
    const cut = situation('Secondary UpToDate; Connecting', ordered, { record })
    expect(findRecordUpdates(cut)).toMatchObject({ verifyToken: '' })
  })

  it('does not start while leftover out-of-sync blocks would be counted as differences', () => {
    const peers = [{ ...kernel(HEALTHY).peers[0]!, outOfSyncBytes: 4096, isUnverified: true }]
    expect(planResourceStep(situation(HEALTHY, ordered))?.step).toBe('verify')
    expect(
      planResourceStep(situation(HEALTHY, ordered, { kernel: kernel(HEALTHY, { peers }) })),
    ).toBe(undefined)

    const beside = kernel(HEALTHY, { peers: [...peers, { ...peers[0]!, role: 'Primary' }] })
    expect(planResourceStep(situation(HEALTHY, ordered, { kernel: beside }))?.step).toBe(
      'clearMarks',
    )
  })
})

describe.each(['8.4.11', '9.3.3'])(
  'an Inconsistent peer without a resync on DRBD %s',
  (version) => {
    const profile = profileOf(version, '9.22.0')
    const peer = 'Connected Established Secondary Inconsistent'
    const disputed = `Secondary UpToDate; ${peer}`

    it('is reconnected before the local node is promoted', () => {
      const lack = planResourceStep(situation(disputed, { primary: true }, { profile }))
      expect(lack?.step).toBe('resolveDispute')
    })

    it('blocks the promotion and the resize of the local device while the reconnect is in backoff', () => {
      const config = configFixture(1, { sizeBytes: 2 * SIZE }, { primary: true })
      const isDue = (step: string): boolean => step !== 'resolveDispute'
      expect(planResourceStep(situation(disputed, {}, { config, profile, isDue }))).toBe(undefined)
    })

    it('is reconnected before the local primary is demoted, but only on DRBD 8.4, where it has missed writes', () => {
      const lack = planResourceStep(situation(`Primary UpToDate; ${peer}`, {}, { profile }))
      expect(lack?.step).toBe(profile.kind === 'Full' ? 'demote' : 'resolveDispute')
    })
  },
)

it('the DRBD planner promotes a node despite an Inconsistent peer if a third node can resync that peer', () => {
  const state = `${HEALTHY}; Connected Established Secondary Inconsistent`
  expect(planResourceStep(situation(state, { primary: true }))?.step).toBe('promote')
})

it('after a skipped initial sync, the DRBD planner reconnects to the peer before it promotes the node', () => {
  const record = { ...RECORD, needsHandshake: true }
  expect(planResourceStep(situation(HEALTHY, { primary: true }, { record }))?.step).toBe(
    'confirmFirstSync',
  )
})

describe('a new replica whose connection a peer refuses', () => {
  const REFUSED = 'Secondary Inconsistent; StandAlone'
  const SYNCING = `${REFUSED}; Connected SyncTarget Secondary UpToDate`
  const adopted: ResourceRecord = { ...RECORD, wasUpToDate: false }
  const created: ResourceRecord = { ...adopted, origin: 'Created' }
  const reset: ResourceRecord = { ...adopted, origin: 'Reset' }

  it.each<[string, string, Partial<ResourcePlanInput>, string | undefined]>([
    [
      'tries a plain reconnect before it restarts its initial sync',
      SYNCING,
      { isDue: () => true },
      'connect',
    ],
    ['restarts its initial sync after a plain reconnect has failed', SYNCING, {}, 'restartSync'],
    [
      'does not restart its sync a second time while that sync is running',
      SYNCING,
      { record: reset },
      undefined,
    ],
    [
      'restarts its sync a second time if no peer is syncing to it',
      REFUSED,
      { record: reset },
      'restartSync',
    ],
    [
      'does not restart its sync while that step is in backoff',
      REFUSED,
      { isDue: () => false },
      undefined,
    ],
    [
      'does not restart its sync if the peer is merely unreachable',
      'Secondary Inconsistent; Connecting',
      {},
      undefined,
    ],
    [
      'does not restart its sync if its disk was once UpToDate',
      REFUSED,
      { record: { ...created, wasUpToDate: true } },
      undefined,
    ],
    [
      'does not restart its sync if its data is complete but Outdated',
      'Secondary Outdated; StandAlone',
      {},
      undefined,
    ],
    [
      'does not restart its sync if the origin of its metadata is unknown',
      REFUSED,
      { record: adopted },
      undefined,
    ],
    [
      'does not restart its sync on DRBD 8.4',
      REFUSED,
      { profile: profileOf('8.4.11', '9.22.0') },
      undefined,
    ],
  ])('%s', (_, state, change, step) => {
    const input = situation(state, {}, { record: created, isDue: (one) => one !== 'connect' })
    const config = configFixture(1, { provisioned: true })
    expect(planResourceStep({ ...input, config, ...change })?.step).toBe(step)
  })
})

describe('the order to mark Outdated data as UpToDate', () => {
  const tiebreaker = 'Connected Established Secondary Diskless'
  const inSync = `Secondary Outdated; Connected Established Secondary Outdated; ${tiebreaker}`
  const ordered = { clearOutdated: true }

  it('is carried out if all data replicas are Outdated and in sync, and never without the order', () => {
    expect(planResourceStep(situation(inSync, ordered))?.step).toBe('clearOutdated')
    expect(planResourceStep(situation(inSync))).toBe(undefined)
  })

  it.each([
    ['a data replica is disconnected', 'Secondary Outdated; Connecting'],
    ['a peer is UpToDate', 'Secondary Outdated; Connected Established Secondary UpToDate'],
    ['a resync is due', 'Secondary Outdated; Connected WFBitMapT Secondary Outdated'],
    ['a diskless node is Primary', inSync.replace('Secondary Diskless', 'Primary Diskless')],
    ['the local data is UpToDate', inSync.replace('Outdated', 'UpToDate')],
  ])('is ignored if %s', (_, state) => {
    expect(planResourceStep(situation(state, ordered))).toBe(undefined)
  })

  it.each([
    ['Connected Established Secondary Outdated', 'demote'],
    ['Connected Established Secondary UpToDate', undefined],
    ['Connecting', undefined],
  ])('takes a diskless primary whose peer is "%s" to the step %s', (peer, step) => {
    const config = configFixture(1, { disk: undefined }, { ...ordered, primary: true })
    expect(planResourceStep(situation(`Primary Diskless; ${peer}`, {}, { config }))?.step).toBe(
      step,
    )
  })

  it('is ignored while blocks are out of sync', () => {
    const peers = [{ ...kernel(inSync).peers[0]!, outOfSyncBytes: 4096 }]
    const input = situation(inSync, ordered, { kernel: kernel(inSync, { peers }) })
    expect(planResourceStep(input)).toBe(undefined)
  })
})

describe('the quorum setting', () => {
  const alone = kernel('Primary UpToDate; Connecting')
  const frozen = { ...alone, suspended: ['quorum'], device: { ...alone.device!, quorum: false } }
  const record = { ...RECORD, quorum: 2, wasIsolated: true }
  const stepOf = (wanted: Wanted, change: Partial<ResourcePlanInput> = {}) =>
    planResourceStep(situation(undefined, wanted, { kernel: frozen, record, ...change }))?.step

  it('changes before anything else in the configuration', () => {
    expect(stepOf({ primary: true, copies: 2 })).toBe(undefined)
    expect(stepOf({ primary: true, peers: [] }, { configHash: 'another' })).toBe('setQuorum')
  })

  it('is not turned off under the frozen writes of a primary that must step down', () => {
    expect(stepOf({})).toBe('demote')

    const fenced = {
      kernel: { ...alone, suspended: ['fencing'] },
      profile: profileOf('8.4.11', '9.22.0'),
    }

    expect(stepOf({ discardChanges: true }, fenced)).toBe('demote')
    expect(stepOf({}, fenced)).toBe('setQuorum')
  })

  it('is set again after a crash, and after a promotion by the agent is undone', () => {
    const wanted = { primary: true, copies: 2 }
    expect(stepOf(wanted, { record: { ...RECORD, quorum: undefined } })).toBe('setQuorum')
    expect(stepOf(wanted, { record: { ...RECORD, isPreparing: true } })).toBe('endPreparation')
  })

  it('stays a majority for a desired state of 0.5.0', () => {
    const change = { record: { ...record, quorum: 'majority' as const } }
    expect(stepOf({ primary: true, quorum: true }, change)).toBe(undefined)
  })
})

describe('a frozen primary with two peers', () => {
  const wanted = { primary: true, peers: TWO_PEERS, copies: 2, quorum: true }

  function stepOf(state: string, hasQuorum: boolean, change: Partial<ResourceRecord>) {
    const reported = kernel(state)
    const device = { ...reported.device!, quorum: hasQuorum }
    const record = { ...RECORD, wasIsolated: !hasQuorum, ...change }
    const input = { kernel: { ...reported, device }, record }
    return planResourceStep(situation(undefined, wanted, input))?.step
  }

  const alone = 'Primary UpToDate; Connecting; Connecting'
  const withOne = `Primary UpToDate; ${SOURCE}; Connecting`

  it('requires all replicas', () => {
    expect(stepOf(alone, false, { quorum: 2 })).toBe('setQuorum')
    expect(stepOf(alone, false, { quorum: 3 })).toBeUndefined()
  })

  it('asks for a data generation once, when the first peer is back', () => {
    const requested = { quorum: 2, isGenerationRequested: true }
    expect(stepOf(withOne, false, { quorum: 3 })).toBe('requestGeneration')
    expect(stepOf(alone, false, requested)).toBeUndefined()
    expect(stepOf(withOne, true, requested)).toBe('remember')
  })

  it('has its peers and at least its quorum while it requires all replicas', () => {
    const { config, profile } = situation(undefined, wanted)
    const reported = kernel(alone)
    const frozen = { ...reported, device: { ...reported.device!, quorum: false } }
    const record = { ...RECORD, peers: peerRecordsOf(config) }

    expect(isConfigured(config, profile, { ...record, quorum: 3 }, frozen)).toBe(true)
    expect(isConfigured(config, profile, { ...record, quorum: 1 }, frozen)).toBe(false)
  })

  it('renews its connections first if DRBD has demoted it', () => {
    const demoted = 'Secondary UpToDate; Connecting; Connecting'
    expect(stepOf(alone, false, { quorum: 3, wasIsolated: false })).toBe('remember')
    expect(stepOf(demoted, false, { quorum: 3 })).toBe('renewConnections')
    expect(stepOf(demoted, false, { quorum: 3, wasIsolated: false })).toBe('setQuorum')
  })

  it('does not reconnect a peer during the exchange of bitmaps', () => {
    const exchanging = 'Primary UpToDate; Connected WFBitMapS Secondary UpToDate; Connecting'
    expect(stepOf(exchanging, false, { quorum: 3 })).toBeUndefined()
  })

  it('returns to its usual quorum when both are back', () => {
    expect(stepOf(`Primary UpToDate; ${SOURCE}; ${SOURCE}`, true, { quorum: 3 })).toBe('setQuorum')
  })
})

describe('a replica whose data DRBD 8.4 refuses', () => {
  const step = (state: string, wanted: Wanted, discardOffers: number) =>
    planResourceStep(
      situation(
        state,
        { discardChanges: true, ...wanted },
        { profile: profileOf('8.4.11', '9.22.0'), record: { ...RECORD, discardOffers } },
      ),
    )?.step

  it.each<[string, Wanted, number, string]>([
    ['Secondary UpToDate; StandAlone', { mayReset: true }, 2, 'resetUnrelated'],
    ['Secondary UpToDate', { mayReset: true }, 2, 'resetUnrelated'],
    ['Secondary UpToDate; StandAlone', { mayReset: true }, 1, 'discard'],
    ['Secondary UpToDate; Connecting', { mayReset: true }, 2, 'discard'],
    ['Secondary UpToDate; StandAlone', {}, 9, 'discard'],
  ])(
    'in the state "%s" with %j after %d offers, gets the step %s',
    (state, wanted, offers, next) => {
      expect(step(state, wanted, offers)).toBe(next)
    },
  )
})

it('restores the quorum setting of a node that lacks quorum beside enough disks', () => {
  const wanted = { copies: 2, peers: TWO_PEERS }
  const input = situation(HEALTHY, wanted, { record: { ...RECORD, quorum: 2 } })
  const device = { ...input.kernel!.device!, quorum: false }
  const step = (state: string) => planResourceStep({ ...input, kernel: kernel(state, { device }) })

  expect(step(`${HEALTHY}; Connecting`)?.step).toBe('setQuorum')
  expect(step('Secondary UpToDate; Connecting; Connecting')).toBeUndefined()
})

describe('a primary without a complete disk', () => {
  const wanted = { peers: TWO_PEERS, primary: true }
  const noData = { suspended: ['no-data'] }

  it.each<[string, Partial<KernelResource>, boolean, string | undefined]>([
    ['Primary Diskless; StandAlone; StandAlone', noData, false, 'holdResume'],
    ['Primary Diskless; Connecting; Connecting', noData, true, undefined],
    [`Primary Diskless; Connecting; ${peerWith('Outdated')}`, noData, true, undefined],
    [`Primary Diskless; Connecting; ${SOURCE}`, noData, true, 'endResumeHold'],
    [`Primary Diskless; Connecting; ${SOURCE}`, {}, true, 'endResumeHold'],
    ['Secondary Diskless; Connecting; Connecting', {}, true, 'endResumeHold'],
  ])('as %s, with %j and a hold %s, needs %s', (state, change, isResumeHeld, step) => {
    const reported = kernel(state, change)
    const record = { ...RECORD, isResumeHeld, wasIsolated: reported.suspended.length > 0 }
    const config = configFixture(1, { disk: undefined }, wanted)
    const input = situation(undefined, wanted, { config, kernel: reported, record })
    expect(planResourceStep(input)?.step).toBe(step)
  })

  it.each([
    [`Primary Inconsistent; Connecting; ${SOURCE}`, ['n2']],
    [`Primary Negotiating; StandAlone; ${SOURCE}`, ['n2']],
    ['Primary Outdated; Connecting; Connected WFBitMapT Secondary UpToDate', ['n2']],
    [`Primary Inconsistent; ${SOURCE}; ${SOURCE}`, []],
    [`Primary Diskless; Connecting; ${SOURCE}`, []],
    [`Primary UpToDate; Connecting; ${SOURCE}`, []],
    [`Secondary Inconsistent; Connecting; ${SOURCE}`, []],
  ])('as %s refuses %j', (state, refused) => {
    const { peers } = applicableConfig(configFixture(1, {}, wanted), kernel(state)).replication
    expect(peers.filter(isRefusedPeer).map(({ node }) => node)).toEqual(refused)
  })

  it('is not promoted while a replica is absent', () => {
    const record = { ...RECORD, lacksOwnData: true }
    const stepOf = (state: string) => planResourceStep(situation(state, wanted, { record }))?.step

    expect(stepOf(`Secondary Inconsistent; Connecting; ${SOURCE}`)).toBeUndefined()
    expect(stepOf(`Secondary Inconsistent; ${SOURCE}; ${SOURCE}`)).toBe('promote')
  })
})
