import { KeelsonError } from '@keelson/shared/errors'
import { createFakeClock } from '@keelson/shared/testing'
import { describe, expect, it } from 'vitest'
import { createProgress, noPaint } from '../../../output/index.ts'
import { createTestTerminal } from '../../../testing/index.ts'
import type { RebootMarker } from './progress-label.ts'
import { type Fleet, rebootAll } from './run.ts'
import { describeRest } from './texts.ts'

const SECOND_MS = 1_000
/** How the hosts of the fake fleet behave, in seconds. */
const SHUTDOWN = 5
const NOTICED = 15
const BOOT = 60
const RESYNC = 20

interface FakeNode {
  bootId: string
  mark?: RebootMarker
  /** When it was told to reboot. */
  toldAt?: number
}

/** Faults to inject into a fake fleet. */
interface Faults {
  /** Nodes that never come back from a reboot. */
  readonly dead?: readonly string[]
  /** By node, a reason why its reboot is unsafe regardless of the other nodes. */
  readonly harm?: Readonly<Record<string, string>>
  /** Seconds in which the coordinator does not answer. */
  readonly silent?: readonly [from: number, to: number]
}

/** Fakes nodes that share replicas, so that only one at a time may be down or recovering. */
function createFakeFleet(names: readonly string[], faults: Faults = {}) {
  const clock = createFakeClock({ now: 0 })
  const hosts = new Map(names.map((name): [string, FakeNode] => [name, { bootId: `${name}-1` }]))
  const log: string[] = []
  const tell = (text: string) => log.push(`${clock.now() / SECOND_MS} ${text}`)
  const secondsSince = (at = Number.NEGATIVE_INFINITY) => (clock.now() - at) / SECOND_MS

  const isUp = (name: string) => {
    const { toldAt } = hosts.get(name)!
    const seconds = secondsSince(toldAt)
    if (toldAt === undefined) return true
    return seconds < SHUTDOWN || (seconds >= BOOT && !faults.dead?.includes(name))
  }

  const isWell = (name: string) => {
    const seconds = secondsSince(hosts.get(name)!.toldAt)
    return isUp(name) && (seconds < SHUTDOWN || seconds >= BOOT + RESYNC)
  }

  /** As the coordinator knows it: it misses a silent host a little later. */
  const isOnline = (name: string) => isUp(name) || secondsSince(hosts.get(name)!.toldAt) < NOTICED

  const ask = (name: string) => {
    const [from, to] = faults.silent ?? [0, 0]
    if (clock.now() >= from * SECOND_MS && clock.now() < to * SECOND_MS) {
      throw new KeelsonError('UNAVAILABLE', 'no coordinator answers')
    }

    return hosts.get(name)!
  }

  const fleet: Fleet = {
    async look(name) {
      const { mark, toldAt } = ask(name)
      const hasBooted = toldAt !== undefined && isUp(name) && secondsSince(toldAt) >= BOOT
      if (hasBooted) hosts.get(name)!.bootId = `${name}-2`

      const pending = hasBooted && !isWell(name) ? '1 of 1 volumes is not ready' : ''
      return { bootId: hosts.get(name)!.bootId, isOnline: isOnline(name), mark, pending }
    },
    async begin(name) {
      const node = ask(name)
      node.mark = { bootId: node.bootId, beganAt: clock.now(), duty: 'uncordon' }
      tell(`cordon ${name}`)
    },
    async reboot(name) {
      const node = ask(name)
      if (faults.harm?.[name]) return [faults.harm[name]]

      const known = names.filter((other) => other !== name && (!isOnline(other) || !isWell(other)))
      if (known.length > 0) return [`${known.join()} lacks changes`]
      if (!isUp(name)) throw new KeelsonError('UNAVAILABLE', 'no ssh connection')

      // Told again while it shuts down it still reboots once.
      if (secondsSince(node.toldAt) < SHUTDOWN) return []

      node.toldAt = clock.now()
      tell(`reboot ${name}`)

      // The property that all of this is for.
      expect(names.filter((other) => !isWell(other))).toEqual([])
      return []
    },
    async release(name) {
      const node = ask(name)
      tell(`release ${name}`)
      if (node.mark?.bootId === node.bootId) delete node.mark
      else if (node.mark) node.mark = { ...node.mark, duty: 'done' }
    },
  }

  return { clock, fleet, hosts, log }
}

async function run(
  { clock, fleet, hosts }: ReturnType<typeof createFakeFleet>,
  { interruptAt, maxUnavailable = 1 }: { interruptAt?: number; maxUnavailable?: number } = {},
) {
  const terminal = createTestTerminal()
  const progress = createProgress(terminal.stderr, noPaint, false)
  const options = { clock, maxUnavailable, patienceMs: 600_000, progress, signal: terminal.signal }
  const ended = rebootAll([...hosts.keys()], fleet, options)
  if (interruptAt !== undefined) {
    await clock.advance(interruptAt * SECOND_MS)
    terminal.interrupt()
  } else {
    await clock.advance(3_600_000)
  }

  const runs = await ended
  const failure = runs.find((one) => one.failure)?.failure
  return { failure, rest: describeRest(runs), stderr: terminal.output.stderr }
}

describe('a rolling reboot', () => {
  it('reboots the next node only after the previous node has recovered', async () => {
    const fake = createFakeFleet(['n1', 'n2'])
    const { failure, stderr } = await run(fake)
    expect(failure).toBeUndefined()
    expect(fake.log).toEqual([
      '0 cordon n1',
      '0 reboot n1',
      '80 release n1',
      '80 cordon n2',
      '80 reboot n2',
      '160 release n2',
    ])
    expect(stderr).toBe(
      [
        'node/n1 is rebooting',
        'node/n1 is back after 80s; 1 of 2 done, about 80s left',
        'node/n2 is rebooting',
        'node/n2 is back after 80s; 2 of 2 done',
        '',
      ].join('\n'),
    )
  })

  it('never reboots nodes that share replicas together, even if maxUnavailable allows it', async () => {
    const fake = createFakeFleet(['n1', 'n2', 'n3'])
    const { failure } = await run(fake, { maxUnavailable: 3 })
    expect(failure).toBeUndefined()
    expect(fake.log.filter((line) => line.includes('reboot'))).toEqual([
      '0 reboot n1',
      '80 reboot n2',
      '160 reboot n3',
    ])
  })

  it('survives a temporary coordinator outage', async () => {
    const fake = createFakeFleet(['n1', 'n2'], { silent: [3, 120] })
    const { failure } = await run(fake, { maxUnavailable: 2 })
    expect(failure).toBeUndefined()
    expect(fake.log.at(-1)).toBe('200 release n2')
  })

  const endings: [what: string, faults: Faults, maxUnavailable: number, lines: string[]][] = [
    [
      'does not come back',
      { dead: ['n2'] },
      1,
      [
        'node/n2 is offline, with no progress for 10m',
        'done: n1',
        'n2 is offline; the node is cordoned; if it does not come back, check its console',
        'not rebooted: n3',
      ],
    ],
    [
      'does not come back while another waits',
      { dead: ['n1'] },
      2,
      [
        'node/n1 is offline, with no progress for 10m',
        'n1 is offline; the node is cordoned; if it does not come back, check its console',
        'not rebooted: n2, n3',
      ],
    ],
    [
      'is never safe to reboot',
      { harm: { n1: 'n1 uses volume data' } },
      1,
      [
        'node/n1 is waiting until a reboot is safe, with no progress for 10m',
        'not rebooted: n1, n2, n3',
      ],
    ],
    [
      'cannot be checked because no coordinator answers',
      { silent: [20, 9_999] },
      1,
      [
        'node/n1 is offline, with no progress for 10m: no coordinator answers',
        'n1 is offline; the node is cordoned; if it does not come back, check its console',
        'not rebooted: n2, n3',
      ],
    ],
  ]

  it.each(endings)('stops when a node %s', async (_, faults, maxUnavailable, lines) => {
    const fake = createFakeFleet(['n1', 'n2', 'n3'], faults)
    const { failure, rest } = await run(fake, { maxUnavailable })
    const message = [failure?.message, (failure?.cause as Error | undefined)?.message]
    const last = 'repeat the command to resume; completed nodes are skipped'
    expect([message.filter(Boolean).join(': '), ...rest]).toEqual([...lines, last])

    const cordoned = [...fake.hosts].filter(([, { mark }]) => mark && mark.duty !== 'done')
    expect(cordoned.map(([name]) => name)).toEqual(faults.harm ? [] : [...(faults.dead ?? ['n1'])])
  })

  it.each([0, 3, 10, 40, 70, 80, 90, 100, 150])(
    'resumes after an interruption at %d seconds, and reboots each node once',
    async (interruptAt) => {
      const fake = createFakeFleet(['n1', 'n2', 'n3'])
      await run(fake, { interruptAt })

      const { failure } = await run(fake)
      expect(failure).toBeUndefined()

      const reboots = fake.log.flatMap((line) => line.match(/reboot (.*)/)?.[1] ?? [])
      expect(reboots).toEqual(['n1', 'n2', 'n3'])
      expect([...fake.hosts.values()].map(({ mark }) => mark?.duty)).toEqual([
        'done',
        'done',
        'done',
      ])
    },
  )
})
