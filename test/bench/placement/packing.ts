/** The figures of `make bench-placement` that `make bench` holds to goals. */
import type { Note } from '../figures.ts'
import { keelsonContender } from './keelson-contender.ts'
import { requirePeers } from './peers.ts'
import { EVEN_COUNTS } from './rebalancing.ts'
import { fragmentationCases, rebalanceCases } from './tasks.ts'

/** Large machines after small ones, and what a rebalance copies. */
export async function benchPacking(note: Note): Promise<void> {
  await requirePeers()

  for (const { name, run } of fragmentationCases(keelsonContender)) {
    const value = Number.parseFloat((await run()).goals[0]!.reached)
    note({
      name: `large machines after small ones, of an omniscient plan, ${name}`,
      value,
      unit: '%',
      better: 'higher',
      goal: 95,
    })
  }

  // The ends of hbal are known: it takes minutes to get there.
  for (const { name, run } of rebalanceCases(keelsonContender, { full: false, hbalSeconds: 0 })) {
    const { goals, notes } = await run()
    const copied = goals.find(({ what }) => what.startsWith('GiB'))
    note({
      name: `copied by a rebalance for 99 % of hbal's gain, of its GiB, ${name}`,
      value: Number.parseFloat(copied!.reached),
      unit: '%',
      better: 'lower',
      goal: 40,
    })

    const bound = notes.find((one) => one.startsWith(EVEN_COUNTS))!.slice(EVEN_COUNTS.length)
    note({
      name: `copied by a rebalance, what even counts alone take, ${name}`,
      value: Number.parseFloat(bound),
      unit: '%',
      better: 'lower',
    })
  }
}
