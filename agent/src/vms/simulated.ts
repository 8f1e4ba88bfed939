/**
 * Machines of hosts that do not exist: what is refused is the same, guests that change hosts take a
 * moment, and all others run at once.
 */
import type { DesiredItem } from '@keelson/shared/model'
import type { Timer } from '@keelson/shared/runtime'
import type { Fate, StartMaking } from '../reconcile/index.ts'
import { specOf } from './run-permission.ts'
import type { MachineSpec } from './spec.ts'
import { KIND, MOVES, plainFate, readWish, TPM } from './status.ts'

/** How long the memory of a guest is on its way. */
const MOVE_MS = 5_000

/** Has every machine do what it should. */
export const simulateMachines: StartMaking = ({ clock, onChange }) => {
  let wanted: ReadonlyMap<string, DesiredItem> = new Map()
  const startedAt = new Map<string, number>()
  /** When guests that come from other hosts are here, in epoch milliseconds. */
  const arrivesAt = new Map<string, number>()
  /** `starts` of their specs when they started. */
  const starts = new Map<string, number>()
  const timers = new Set<Timer>()

  function running(uid: string, since: number, state = 'Running', message = ''): Fate {
    startedAt.set(uid, startedAt.get(uid) ?? since)
    const { generation } = wanted.get(uid)!.spec as MachineSpec
    const status = { state, startedAt: startedAt.get(uid), generation, addresses: [] }
    return { phase: 'Ready', message, status }
  }

  function fateOf(item: DesiredItem): Fate {
    const { uid } = item
    const wish = readWish(item)
    if (wish.refusal !== undefined) return plainFate('Failed', 'Failed', wish.refusal)
    const { order, spec } = wish
    if (order?.role === 'Arrives') {
      if (clock.now() >= arrivesAt.get(uid)!) return running(uid, order.startedAt ?? clock.now())
      return plainFate('Pending', 'Arriving', `migrating from ${order.peer.node}`)
    }
    if (!spec?.isRunning) return plainFate(spec ? 'Ready' : 'Absent', 'Stopped', '')
    if (order?.role === 'Waits' && !startedAt.has(uid))
      return plainFate('Pending', 'Starting', `waiting for ${order.peer.node} to release the VM`)
    if (order?.role !== 'Leaves') return running(uid, clock.now())
    return running(uid, clock.now(), 'Migrating', `migrating to ${order.peer.node}`)
  }

  /** Those that arrive are told of when they do. */
  function follow(items: readonly DesiredItem[]): void {
    for (const item of items) {
      const wish = readWish(item)
      const order = wish.refusal === undefined ? wish.order : undefined
      if (order?.role !== 'Arrives') arrivesAt.delete(item.uid)
      else if (!arrivesAt.has(item.uid)) {
        arrivesAt.set(item.uid, clock.now() + MOVE_MS)
        const timer = clock.after(MOVE_MS, () => {
          timers.delete(timer)
          onChange()
        })
        timers.add(timer)
      }
      const isOff = wish.refusal === undefined && !wish.spec?.isRunning && !order
      const asked = specOf(wish)?.starts ?? 0
      if (isOff || asked > (starts.get(item.uid) ?? asked)) startedAt.delete(item.uid)
      starts.set(item.uid, asked)
    }
  }

  return {
    offer(items) {
      const own = items.filter(({ kind }) => kind === KIND)
      const isNews = own.length > 0 || wanted.size > 0
      wanted = new Map(own.map((item) => [item.uid, item]))
      follow(own)
      if (isNews) onChange()
    },
    observed: () => [...wanted].map(([uid, item]) => ({ kind: KIND, uid, ...fateOf(item) })),
    kinds: () => [KIND, MOVES, TPM],
    async stop() {
      for (const timer of timers) timer.cancel()
    },
  }
}
