/** How long a coordinator that has started distrusts its tokens. */
import { EventEmitter } from 'node:events'
import { expect, it } from 'vitest'
import { startTokenGate, type TokenGate } from '../../coordinator/src/server/token-gate.ts'
import { type Rig, startRig } from './rig.ts'

const REFUSAL = 'accepts no token yet'

/** Restarts the coordinator. Before it leads, it follows another one for this long. */
async function restart(rig: Rig, followingMs: number = 0): Promise<TokenGate> {
  let isLeading = false
  const gate = startTokenGate({
    clock: rig.clock,
    leaseMs: 2_000,
    term: () => (isLeading ? rig.term() : undefined),
    leader: () => (followingMs > 0 ? 'other' : undefined),
  })

  await rig.clock.run(followingMs)
  await rig.changeLeader()
  isLeading = true
  return gate
}

async function connect({ keepers }: Rig, count: number): Promise<void> {
  for (const keeper of keepers.slice(0, count)) await keeper.connect()
}

it('awaits more than a majority, and then passes on the calls that are still there', async () => {
  const rig = await startRig({ nodes: 5 })
  const gate = await restart(rig)
  const [waiting, gone, served] = [new EventEmitter(), new EventEmitter(), [] as string[]]
  gate.hold(waiting, () => served.push('waiting'))
  gate.hold(gone, () => served.push('gone'))
  gone.emit('gone')

  await connect(rig, 4)
  await rig.clock.run(1_000)
  expect(() => gate.check(rig.term())).toThrow(REFUSAL)
  expect(served).toEqual([])

  await rig.keepers[4]!.connect()
  await rig.clock.run(50)
  expect(served).toEqual(['waiting'])

  await rig.changeLeader()
  gate.check(rig.term())
})

it('opens after 10 s if all nodes are down, and at once if there are none', async () => {
  const rig = await startRig()
  const gate = await restart(rig)
  await rig.clock.run(9_500)
  expect(() => gate.check(rig.term())).toThrow(REFUSAL)
  await rig.clock.run(600)
  gate.check(rig.term())

  const empty = await startRig({ nodes: 0 })
  const alone = await restart(empty)
  alone.check(empty.term())
})

it.each([
  [2, true],
  [1, false],
])('with %i of three keepers, spares those that were offline: %s', async (count, isOpen) => {
  const rig = await startRig()
  for (const keeper of rig.keepers.slice(count)) keeper.disconnect()
  await rig.clock.run(30_000)

  const gate = await restart(rig)
  await connect(rig, count)

  if (isOpen) gate.check(rig.term())
  else expect(() => gate.check(rig.term())).toThrow(REFUSAL)
})

it('delays no takeover, unless the former leader may have been a leftover record', async () => {
  const rig = await startRig()
  const late = await restart(rig, 13_000)
  late.check(rig.term())

  const early = await restart(rig, 2_000)
  await rig.clock.run(9_000)
  expect(() => early.check(rig.term())).toThrow(REFUSAL)
})

it('withholds the last known state of a standby for no longer', async () => {
  const rig = await startRig()
  await rig.changeLeader()

  const recalled = { ...rig.term(), isRecalled: true } as const
  const nobody = (): undefined => undefined
  const gate = startTokenGate({ clock: rig.clock, leaseMs: 2_000, term: nobody, leader: nobody })
  expect(() => gate.check(recalled)).toThrow(REFUSAL)
  await rig.clock.run(10_100)
  gate.check(recalled)
})
