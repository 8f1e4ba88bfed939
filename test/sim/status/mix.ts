/** The mix `status`: the general faults, then one that lasts, with the status under watch. */
import { sleep } from '@keelson/shared/runtime'
import { FAULTS } from '../overlapping/faults.ts'
import { anyNode, type Mix, pick, type Run } from '../overlapping/run.ts'
import { GENERAL_MIX } from '../overlapping/simulate.ts'
import { followAdvice } from './advice.ts'
import { FINDING_MS, watchStatus } from './watch.ts'

const LASTING_FAULTS = [
  FAULTS.powerOff,
  FAULTS.killAgent,
  FAULTS.isolate,
  FAULTS.cutReplication,
  FAULTS.fillPool,
  failStarts,
]
const ADVICE_ROUNDS = 2
const ROUND_MS = 20_000

/** Ends with an administrator who does what the findings say. */
export const STATUS_MIX: Mix = {
  drawVms: GENERAL_MIX.drawVms,
  async startActors(run) {
    const { clock, rng } = run.world
    watchStatus(run)
    await GENERAL_MIX.startActors(run)

    // The faults that were in effect at the end of the general mix stay too.
    const node = run.guestsOf(pick(rng, run.vms))[0] ?? anyNode(run)
    const repair = pick(rng, LASTING_FAULTS)(run, node)
    await sleep(clock, FINDING_MS + ROUND_MS)

    for (let round = 0; round < ADVICE_ROUNDS; round++) {
      await followAdvice(run)
      await sleep(clock, ROUND_MS)
    }
    repair()
  },
}

/** QEMU exits on the node, and again at every start. */
function failStarts({ host, world }: Run, node: string): () => void {
  const { guests, listeners, stop } = host(node).vms
  world.note(`FAULT guests cannot start on ${node}`)

  function endGuests(): void {
    for (const uid of [...guests.keys()]) stop(uid, 'Crashed')
  }

  endGuests()
  listeners.add(endGuests)
  return () => listeners.delete(endGuests)
}
