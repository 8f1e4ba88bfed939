/** The mix `status`: the general faults, then one that lasts, with the status under watch. */
import { sleep } from '@keelson/shared/runtime'
import type { Repair } from '../injector.ts'
import { FAULTS } from '../overlapping/faults.ts'
import { anyNode, type Mix, pick, type Run } from '../overlapping/run.ts'
import { GENERAL_MIX } from '../overlapping/simulate.ts'
import { followAdvice } from './advice.ts'
import { FINDING_MS, watchStatus } from './watch.ts'

type LastingFault = (run: Run, node: string) => Repair

/** Each can take a VM out of service in another way. */
export const LASTING_FAULTS = {
  powerOff: FAULTS.powerOff,
  killAgent: FAULTS.killAgent,
  isolate: FAULTS.isolate,
  cutReplication: FAULTS.cutReplication,
  fillPool: FAULTS.fillPool,
  failStarts,
} satisfies Record<string, LastingFault>

const ADVICE_ROUNDS = 2
const ROUND_MS = 12_000

/** The faults that are in effect when the general mix ends stay too. */
export const STATUS_MIX: Mix = {
  drawVms: GENERAL_MIX.drawVms,
  async startActors(run) {
    watchStatus(run)
    retryFailedWrites(run)
    await GENERAL_MIX.startActors(run)
    await outlastDelays(run, pick(run.world.rng, Object.values(LASTING_FAULTS)))
  },
}

/** Keeps a fault on a VM's node until it must have been reported, and then follows the advice. */
export async function outlastDelays(run: Run, fault: LastingFault): Promise<void> {
  const { clock, rng } = run.world
  const repair = fault(run, run.guestsOf(pick(rng, run.vms))[0] ?? anyNode(run))
  await sleep(clock, FINDING_MS + ROUND_MS)

  for (let round = 0; round < ADVICE_ROUNDS; round++) {
    await followAdvice(run)
    await sleep(clock, ROUND_MS)
  }

  repair()
}

/** QEMU repeats a failed write as soon as it resumes, from which the agent learns the result. */
export function retryFailedWrites({ world }: Run): void {
  for (const { vms } of world.hosts) vms.listeners.add(() => world.clock.after(0, vms.write))
}

/** QEMU exits on the node, and again at every start. */
function failStarts({ host, world }: Run, node: string): Repair {
  const { guests, listeners, stop } = host(node).vms
  world.note(`FAULT guests cannot start on ${node}`)

  function endGuests(): void {
    for (const uid of [...guests.keys()]) stop(uid, 'Crashed')
  }

  endGuests()
  listeners.add(endGuests)
  return () => listeners.delete(endGuests)
}
