import { createLogger } from '@keelson/shared/logging'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it, onTestFinished } from 'vitest'
import { type Lease, startWatchdog } from './watchdog.ts'

type Agent = 'connected' | 'disconnected' | 'restarted' | 'dead'
type Kernel = 'quorum' | 'no quorum' | 'slow' | 'hangs' | 'fails'
type Phase = readonly [seconds: number, agent: Agent, kernel: Kernel] | 'watchdog restarts'

const VMS = [{ uid: 'web', volumes: ['root', 'data'], timeoutMs: 20_000 }]

/** The second in which the VM is first killed. */
async function killedAt(phases: readonly Phase[]): Promise<number | undefined> {
  const clock = createFakeClock({ now: 0 })
  let lease: Lease = { writtenAt: 0, connectedAt: 0, vms: VMS }
  let kernel: Kernel = 'quorum'
  let killed: number | undefined

  const start = () =>
    startWatchdog({
      clock,
      now: clock.now,
      log: createLogger({ process: 'agent', level: 'silent' }),
      readLease: () => lease,
      async volumesWithoutQuorum() {
        if (kernel === 'fails') throw new Error('drbdsetup failed')
        if (kernel === 'hangs') await new Promise(() => undefined)
        if (kernel === 'slow') await new Promise<void>((done) => clock.after(5_000, done))
        return new Set(kernel === 'no quorum' ? ['data'] : ['of-another-vm'])
      },
      async kill(uids) {
        killed ??= clock.now() / 1_000
        return uids
      },
    })

  let watchdog = start()
  onTestFinished(() => watchdog.stop())

  for (const phase of phases) {
    if (phase === 'watchdog restarts') {
      watchdog.stop()
      watchdog = start()
      continue
    }

    const [seconds, agent] = phase
    kernel = phase[2]

    for (let second = 0; second < seconds; second++) {
      await clock.advance(1_000)
      if (agent !== 'dead') lease = { ...lease, writtenAt: clock.now() }
      if (agent === 'connected') lease = { ...lease, connectedAt: clock.now() }
      if (agent === 'restarted') lease = { ...lease, connectedAt: undefined }
    }
  }

  return killed
}

it.each<[string, Phase[]]>([
  ['the agent is dead', [[90, 'dead', 'quorum']]],
  ['the coordinators are down', [[90, 'disconnected', 'quorum']]],
  ['only quorum is lost', [[90, 'connected', 'no quorum']]],
  [
    'each outage is short',
    [
      [19, 'dead', 'no quorum'],
      [4, 'dead', 'quorum'],
      [19, 'dead', 'no quorum'],
    ],
  ],
  [
    'the agent restarts while the VM waits for quorum',
    [
      [60, 'connected', 'no quorum'],
      [8, 'restarted', 'no quorum'],
      [60, 'connected', 'no quorum'],
    ],
  ],
  [
    'the watchdog starts on a slow node with an old lease',
    [[60, 'dead', 'quorum'], 'watchdog restarts', [60, 'dead', 'slow']],
  ],
])('the self-fencing watchdog does not kill a VM if %s', async (_, phases) => {
  expect(await killedAt(phases)).toBeUndefined()
})

it.each<[string, Phase[], number]>([
  ['the node is isolated', [[30, 'disconnected', 'no quorum']], 20],
  [
    'quorum is lost long after the agent has died',
    [
      [100, 'dead', 'quorum'],
      [30, 'dead', 'no quorum'],
    ],
    120,
  ],
  [
    'quorum returns only for a moment',
    [
      [19, 'dead', 'no quorum'],
      [1, 'dead', 'quorum'],
      [19, 'dead', 'no quorum'],
    ],
    21,
  ],
  [
    'the node notices the loss of its session later than that of quorum',
    [
      [5, 'connected', 'quorum'],
      [8, 'connected', 'no quorum'],
      [30, 'disconnected', 'no quorum'],
    ],
    25,
  ],
  [
    'the coordinator is lost long after quorum',
    [
      [60, 'connected', 'no quorum'],
      [30, 'disconnected', 'no quorum'],
    ],
    70,
  ],
  [
    'quorum returns only for a moment before the coordinator is lost',
    [
      [58, 'connected', 'no quorum'],
      [2, 'connected', 'quorum'],
      [30, 'disconnected', 'no quorum'],
    ],
    70,
  ],
  ['the agent keeps restarting', [[30, 'restarted', 'no quorum']], 20],
  [
    'the watchdog restarts',
    [[15, 'dead', 'no quorum'], 'watchdog restarts', [15, 'dead', 'no quorum']],
    20,
  ],
  ['drbdsetup fails', [[30, 'dead', 'fails']], 20],
  ['drbdsetup hangs', [[30, 'dead', 'hangs']], 21],
])(
  'the self-fencing watchdog kills a VM when its timeout expires if %s',
  async (_, phases, second) => {
    expect(await killedAt(phases)).toBe(second)
  },
)
