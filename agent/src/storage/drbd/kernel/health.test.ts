import { describe, expect, it } from 'vitest'
import { findHealthProblems, type HealthHistory } from './health.ts'
import type { KernelPeer, KernelResource } from './state.ts'

const PEER: KernelPeer = {
  nodeId: 1,
  name: 'n2',
  connection: 'Connected',
  role: 'Secondary',
  disk: 'UpToDate',
  replication: 'Established',
  syncSuspended: [],
  outOfSyncBytes: 0,
  inFlight: 0,
}

const resource = (
  peer: Partial<KernelPeer>,
  change: Partial<KernelResource> = {},
): KernelResource => ({
  name: 'data',
  role: 'Secondary',
  suspended: [],
  forcesIoFailures: false,
  device: undefined,
  peers: [{ ...PEER, ...peer }],
  ...change,
})

/** Runs one health check per minute, each on the next of the given states. */
function remediesAfter(minutes: readonly (readonly KernelResource[])[]) {
  let history: HealthHistory = new Map()
  let last: (string | undefined)[] = []
  for (const [minute, resources] of minutes.entries()) {
    const look = findHealthProblems(resources, history, minute * 60_000)
    history = look.history
    last = look.problems.map(({ remedy }) => remedy)
  }

  return last
}

const lasting = (state: KernelResource, minutes: number) =>
  Array.from({ length: minutes + 1 }, () => [state])

describe('detection of stuck DRBD states', () => {
  const copying = { replication: 'SyncTarget', outOfSyncBytes: 4096 }
  const device = {
    minor: 1000,
    disk: 'UpToDate',
    sizeBytes: 4096,
    quorum: true,
    lowerPending: 0,
    upperPending: 0,
  }

  const tiebreaker = { device: { ...device, disk: 'Diskless', isClient: true } }
  const waiting = { replication: 'PausedSyncT', syncSuspended: ['dependency'] }
  it.each<[string, KernelResource, number, string | undefined]>([
    ['ignores a healthy resource', resource({}), 0, undefined],
    ['ignores an unreachable peer', resource({ connection: 'Connecting' }), 0, undefined],
    [
      'reconnects if a handshake never ends',
      resource({ connection: 'Connecting', hasSockets: true }),
      1,
      'reconnect',
    ],
    ['ignores a StandAlone connection', resource({ connection: 'StandAlone' }), 0, undefined],
    [
      'reconnects if stuck in NetworkFailure',
      resource({ connection: 'NetworkFailure' }),
      1,
      'reconnect',
    ],
    ['reconnects if a resync makes no progress', resource(copying), 1, 'reconnect'],
    [
      'reconnects if a bitmap exchange never ends',
      resource({ replication: 'WFBitMapS' }),
      1,
      'reconnect',
    ],
    [
      'reconnects to clear stale out-of-sync blocks',
      resource({ outOfSyncBytes: 4096, isUnverified: true }, { device }),
      1,
      'reconnect',
    ],
    ['reconnects if a resync is queued but none runs', resource(waiting), 2, 'reconnect'],
    [
      'reconnects if a resync stays paused without a reason',
      resource({ ...waiting, syncSuspended: [] }),
      1,
      'reconnect',
    ],
    ['ignores a paused resync', resource({ ...waiting, syncSuspended: ['user'] }), 0, undefined],
    [
      'restarts a Secondary with forced I/O errors',
      resource({}, { forcesIoFailures: true }),
      1,
      'restart',
    ],
    [
      'ignores forced I/O errors on a Primary',
      resource({}, { forcesIoFailures: true, role: 'Primary' }),
      0,
      undefined,
    ],
    [
      'restarts a tiebreaker that connects to no peer',
      resource({ connection: 'Connecting' }, tiebreaker),
      1,
      'restart',
    ],
    [
      'restarts a tiebreaker that rates its peer as only Consistent',
      resource({ disk: 'Consistent' }, tiebreaker),
      1,
      'restart',
    ],
    ['ignores a tiebreaker with an UpToDate peer', resource({}, tiebreaker), 0, undefined],
    [
      'ignores a tiebreaker that is connected to a Primary',
      resource({ disk: 'Consistent', role: 'Primary' }, tiebreaker),
      0,
      undefined,
    ],
    [
      'ignores a partitioned diskless Primary',
      resource({ connection: 'Connecting' }, { ...tiebreaker, role: 'Primary' }),
      0,
      undefined,
    ],
    [
      'ignores a partitioned replica that has lost its disk',
      resource({ connection: 'Connecting' }, { device: { ...device, disk: 'Diskless' } }),
      0,
      undefined,
    ],
  ])('%s', (_, state, minutes, remedy) => {
    if (remedy === undefined) return expect(remediesAfter(lasting(state, 60))).toEqual([])

    expect(remediesAfter(lasting(state, minutes - 1))).toEqual([])
    expect(remediesAfter(lasting(state, minutes))).toEqual([remedy])
  })

  const written = { outOfSyncBytes: 4096, isUnverified: true, mayLackLocalWrites: true }
  it.each<[string, string, Partial<KernelPeer>]>([
    ['blocks that a verify found', 'Primary', { outOfSyncBytes: 4096 }],
    ['writes that the primary lacks', 'Secondary', { ...written, role: 'Primary' }],
    ['writes that the only peer lacks', 'Secondary', written],
    [
      'unsent writes while a resync is queued',
      'Secondary',
      { ...written, syncSuspended: ['dependency'] },
    ],
    ['out-of-sync blocks between two primaries', 'Primary', { ...written, role: 'Primary' }],
    [
      'a bitmap exchange with a primary',
      'Secondary',
      { replication: 'WFBitMapT', role: 'Primary' },
    ],
    ['a stalled resync of two primaries', 'Primary', { ...copying, role: 'Primary' }],
  ])('reports a problem, but proposes no automatic repair, for %s', (_, role, peer) => {
    expect(remediesAfter(lasting(resource(peer, { device, role }), 60))).toEqual([undefined])
  })
  it('does not reconnect a frozen primary whose bitmap exchange never ends', () => {
    const state = resource({ replication: 'WFBitMapS' }, { role: 'Primary', suspended: ['quorum'] })
    expect(remediesAfter(lasting(state, 60))).toEqual([undefined, undefined])
  })
  it('reconnects to start a resync if the local primary has writes that its peer lacks', () => {
    const state = resource(written, { device, role: 'Primary' })
    expect(remediesAfter(lasting(state, 1))).toEqual(['reconnect'])
  })

  const writer = { ...PEER, nodeId: 2, name: 'n3', role: 'Primary', disk: 'Diskless' }
  it.each<[string, Partial<KernelPeer>, string | undefined]>([
    ['reconnects if a third node wrote them', written, 'reconnect'],
    ['leaves them after a verify', { ...written, isUnverified: false }, undefined],
  ])('for blocks marked between two secondaries, %s', (_, peer, remedy) => {
    const state = resource({}, { device, peers: [{ ...PEER, ...peer }, writer] })
    expect(remediesAfter(lasting(state, 1))).toEqual([remedy])
  })

  it('leaves marks between two secondaries while a primary with a disk would renew them', () => {
    const peers = [
      { ...PEER, ...written },
      { ...writer, disk: 'UpToDate' },
    ]

    expect(remediesAfter(lasting(resource({}, { device, peers }), 60))).toEqual([])
  })

  describe('an Inconsistent replica with two UpToDate peers', () => {
    const primary = { ...PEER, nodeId: 2, name: 'n3', role: 'Primary' }
    const stuck = resource(
      {},
      { device: { ...device, disk: 'Inconsistent' }, peers: [PEER, primary] },
    )

    it('reconnects only to the primary after a minute without a resync', () => {
      const first = findHealthProblems([stuck], new Map(), 0)
      const later = findHealthProblems([stuck], first.history, 60_000)

      expect(first.problems).toEqual([])
      expect(later.problems).toMatchObject([{ remedy: 'reconnect', nodeId: primary.nodeId }])
    })

    it('is not reported as stuck while it resyncs from the Secondary peer', () => {
      const minutes = [4, 3, 2, 1].map((outOfSyncBytes) => [
        { ...stuck, peers: [{ ...PEER, ...copying, outOfSyncBytes }, primary] },
      ])

      expect(remediesAfter(minutes)).toEqual([])
    })

    it('is reported as stuck, but not reconnected, while it is Primary itself', () => {
      const serving = { ...stuck, role: 'Primary', peers: [PEER, { ...PEER, nodeId: 2 }] }
      expect(remediesAfter(lasting(serving, 1))).toEqual([undefined])
    })
  })

  describe.each(['Consistent', 'Outdated'])('a replica that stays %s', (disk) => {
    const away = {
      ...PEER,
      nodeId: 2,
      connection: 'Connecting',
      role: 'Unknown',
      disk: 'DUnknown',
      replication: 'Off',
    }

    it.each<[string, KernelPeer[], string[]]>([
      ['reconnects to its source under a diskless primary', [PEER, writer], ['reconnect']],
      [
        'reconnects while a node other than the primary is away',
        [PEER, writer, away],
        ['reconnect'],
      ],
      ['reconnects if there is no primary', [PEER], ['reconnect']],
      [
        'reconnects without a primary in reach only if it is Consistent',
        [PEER, away],
        disk === 'Consistent' ? ['reconnect'] : [],
      ],
      ['waits if no peer is UpToDate', [{ ...PEER, disk }], []],
    ])('%s', (_, peers, remedies) => {
      const state = resource({}, { device: { ...device, disk }, peers })
      expect(remediesAfter(lasting(state, 1))).toEqual(remedies)
    })
  })

  it('ignores a slow resync that makes progress, and a resync queued behind it', () => {
    const slow = Array.from({ length: 60 }, (_, minute) => [
      resource({ ...copying, outOfSyncBytes: 4096 * (100 - minute) }),
    ])

    expect(remediesAfter(slow)).toEqual([])
    const queued = slow.map(([first]) => [first as KernelResource, resource(waiting)])
    expect(remediesAfter(queued)).toEqual([])
  })
  it('reports lost quorum without proposing a recovery action, and does not report I/O that was suspended on purpose', () => {
    const state = resource({}, { suspended: ['quorum'] })
    expect(remediesAfter(lasting(state, 1))).toEqual([undefined])
    expect(remediesAfter(lasting(resource({}, { suspended: ['user'] }), 60))).toEqual([])
  })
})
