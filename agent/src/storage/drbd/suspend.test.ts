/** Suspending I/O for a snapshot, against a kernel that is slow, ignores it, or loses quorum. */
import { sleep } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { describe, expect, it } from 'vitest'
import { type DrbdContext, newRecord } from './context.ts'
import { createSuspensions } from './suspend.ts'
import { configFixture } from './testing.ts'

const LEASE_MS = 10_000

/** Two volumes, named after their minors; `suspend-io` takes `suspendMs`. */
function setUp(suspendMs: number, kind = 'Full') {
  const clock = createFakeClock()
  const records = ['a', 'b'].map((uid, index) => ({
    ...newRecord(configFixture(1, { uid, name: String(1000 + index), minor: 1000 + index })),
    peers: [{ node: 'n2', nodeId: 1 }],
  }))

  const heldMinors = new Set<string>()
  const kernel = {
    obeys: true,
    quorum: true,
    replication: 'Established',
    upperPending: 0,
    peerRole: 'Secondary',
  }

  const commands: string[] = []
  const signals: AbortSignal[] = []
  const tools = {
    adm: async (_: string, args: readonly string[]) => commands.push(args.join(' ')),
    async setup([command, minor]: readonly [string, string], call: { signal: AbortSignal }) {
      commands.push(`${command} ${minor}`)
      if (command === 'resume-io') return void heldMinors.delete(minor)

      signals.push(call.signal)
      await sleep(clock, suspendMs)
      if (kernel.obeys) heldMinors.add(minor)

      suspensions.resumeLeftOver()
    },
  }

  const find = (name: string) => ({
    role: 'Primary',
    suspended: heldMinors.has(name) ? ['user'] : [],
    peers: [
      {
        nodeId: 1,
        role: kernel.peerRole,
        disk: 'UpToDate',
        replication: kernel.replication,
        inFlight: 0,
      },
    ],
    device: { lowerPending: 0, upperPending: kernel.upperPending, quorum: kernel.quorum },
  })

  const context = {
    clock,
    profile: { kind },
    files: { pathOf: String },
    warn: () => undefined,
    records: { all: () => records, get: (uid: string) => records.find((one) => one.uid === uid) },
    watch: { find, read: async (name: string) => find(name) },
    tools,
    toolsForSuspend: async () => tools,
  }

  const suspensions = createSuspensions(context as unknown as DrbdContext)

  const begin = async (waitMs = 1_000) => {
    const lease = suspensions.begin(['a', 'b'], LEASE_MS)
    await Promise.allSettled([lease, clock.advance(waitMs)])
    return lease
  }

  return { begin, clock, commands, heldMinors, kernel, signals, suspensions }
}

describe('suspending DRBD I/O for a snapshot', () => {
  it('keeps I/O suspended until the caller resumes it', async () => {
    const { begin, heldMinors } = setUp(100)
    const lease = await begin()
    expect([...heldMinors]).toEqual(['1000', '1001'])
    expect(await lease.resume()).toBe(true)
    expect([...heldMinors]).toEqual([])
  })

  it.each([
    ['TwoReplicas', 1, ['suspend-io', 'disconnect', 'resume-io', 'connect']],
    ['TwoReplicas', 0, ['suspend-io', 'resume-io']],
    ['Full', 1, ['suspend-io', 'resume-io']],
  ])(
    'with the DRBD profile %s and %i pending requests, suspends and resumes with the commands %j',
    async (kind, pending, verbs) => {
      const { begin, commands, kernel } = setUp(100, kind)
      kernel.upperPending = pending
      const lease = await begin()
      expect(await lease.resume()).toBe(true)
      expect(commands.filter((one) => one.endsWith('1000'))).toEqual(
        verbs.map((verb) => `${verb} 1000`),
      )
    },
  )

  it('is refused on DRBD 8.4 with two primaries', async () => {
    const { begin, commands, kernel } = setUp(100, 'TwoReplicas')
    kernel.peerRole = 'Primary'
    await expect(begin()).rejects.toThrow('Primary on both nodes')
    expect(commands).toEqual([])
  })

  it('fails if suspend-io outlasts the time limit, and resumes I/O if that command takes effect later', async () => {
    const { begin, clock, heldMinors, signals } = setUp(LEASE_MS * 2)
    await expect(begin(LEASE_MS)).rejects.toThrow('writes were still in flight after 10 s')
    expect(signals.map(({ aborted }) => aborted)).toEqual([true])
    await clock.advance(LEASE_MS * 5)
    expect([...heldMinors]).toEqual([])
  })

  it('fails if suspend-io exits successfully but the kernel does not show I/O as suspended', async () => {
    const { begin, kernel } = setUp(100)
    kernel.obeys = false
    await expect(begin()).rejects.toThrow('DRBD did not suspend I/O')
  })

  it.each(['Off', 'WFBitMapS', 'SyncSource'])(
    'fails while a peer is disconnected or resyncing (replication state %s)',
    async (replication) => {
      const { begin, kernel } = setUp(100)
      kernel.replication = replication
      await expect(begin()).rejects.toThrow('on n2 is disconnected or resyncing')
    },
  )

  it('returns false from resume() if another program has already resumed I/O', async () => {
    const { begin, heldMinors } = setUp(100)
    const lease = await begin()
    heldMinors.delete('1001')
    expect(await lease.resume()).toBe(false)
  })

  it('keeps I/O suspended past the time limit while quorum is lost, and resumes it when quorum returns', async () => {
    const { begin, clock, heldMinors, kernel, suspensions } = setUp(100)
    await begin()
    kernel.quorum = false
    await clock.advance(LEASE_MS * 5)
    expect([...heldMinors]).toEqual(['1000', '1001'])
    kernel.quorum = true
    suspensions.resumeLeftOver()
    await clock.settle()
    expect([...heldMinors]).toEqual([])
  })
})
