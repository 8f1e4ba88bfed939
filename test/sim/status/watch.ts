/** Compares the status with the simulated world, and reports each difference that lasts. */
import { OUTAGE_DELAY_MS } from '@keelson/coordinator/kinds'
import { contentUidOf, type Tolerance } from '@keelson/shared/model'
import type { Run } from '../overlapping/run.ts'
import { isHealthy, isUnavailable } from './reality.ts'
import { readStatus, type Status } from './status.ts'

const SAMPLE_MS = 2_000
/** Time for a change to reach the records, over slow disks, networks and stores. */
const REPORT_MS = 40_000
/** Time for an outage to become a finding. */
export const FINDING_MS = REPORT_MS + OUTAGE_DELAY_MS

/** A false statement, and how long it may stand. */
type Difference = readonly [text: string, toleratedMs: number]

/** Watches until the run ends. */
export function watchStatus(run: Run): void {
  const { world } = run
  let firstSeen = new Map<string, number>()
  let leader = world.state()

  function sample(): void {
    const status = readStatus(world)
    const now = world.clock.now()
    const seen = new Map<string, number>()

    // Each new leader has to wait for the agents again.
    if (status?.state !== leader) firstSeen.clear()

    leader = status?.state

    for (const [text, toleratedMs] of status ? differences(run, status) : []) {
      seen.set(text, firstSeen.get(text) ?? now)
      if (now - seen.get(text)! <= toleratedMs || world.problems.size > 0) continue

      world.report(`false status: ${text}`)
      noteStatus(run, status!)
    }

    firstSeen = seen
    world.clock.after(SAMPLE_MS, sample)
  }

  sample()
}

function* differences(run: Run, status: Status): Iterable<Difference> {
  yield* idleVms(run, status)
  yield* unavailableVolumes(run, status)

  for (const { reason, subjects, urgency } of status.findings) {
    for (const subject of urgency === 'Now' ? subjects : []) {
      if (isHealthy(run, subject)) yield [`${subject} is healthy, but has ${reason}`, REPORT_MS]
    }
  }
}

function* idleVms(run: Run, status: Status): Iterable<Difference> {
  for (const name of run.vms) {
    const vm = status.state.virtualMachines.get(name)
    if (!vm || run.isWriting(name)) continue

    const subject = `vm/${name}`
    if (vm.status.conditions.some((one) => one.type === 'Ready' && one.status === 'True')) {
      yield [`${subject} is down, but Ready`, REPORT_MS]
    }

    if (vm.spec.runPolicy === 'Always') yield* unreported(status, subject, status.tolerance()?.vms)
  }
}

function* unavailableVolumes(run: Run, status: Status): Iterable<Difference> {
  for (const volume of status.state.volumes.values()) {
    const { deletionRequestedAt, name } = volume.meta
    const hasData = (run.world.journal.find(contentUidOf(volume))?.acknowledged.size ?? 0) > 0
    if (!hasData || deletionRequestedAt !== undefined || !isUnavailable(run, volume)) continue

    const subject = `volume/${name}`
    if (volume.status.phase === 'Ready') yield [`${subject} is down, but Ready`, REPORT_MS]

    yield* unreported(status, subject, status.tolerance()?.data)
  }
}

function* unreported(
  { findings, state }: Status,
  subject: string,
  tolerance: Tolerance | undefined,
): Iterable<Difference> {
  if (state.cluster.get('info')?.shutDownAt !== undefined) return

  if (tolerance?.outcome !== 'Stops') yield [`${subject} is down, but survives`, REPORT_MS]

  const isUrgent = findings.some((one) => one.urgency === 'Now' && one.subjects.includes(subject))
  if (!isUrgent) yield [`${subject} is down without an urgent finding`, FINDING_MS]
}

/** The run goes on for a while, so its final state may no longer show the difference. */
function noteStatus({ world }: Run, { findings, state }: Status): void {
  for (const { effect, summary } of findings) world.note(`SHOWN ${summary}: ${effect}`)

  for (const { kind, subject, waiting } of state.runningOperations()) {
    world.note(`SHOWN ${kind} of ${subject} waits for ${waiting?.reason}`)
  }

  for (const { meta, status } of [...state.volumes.values(), ...state.virtualMachines.values()]) {
    world.note(`RECORD ${meta.name} ${JSON.stringify(status)}`)
  }
}
