/** Ends a run: lifts the holds, lets the operations end, and checks what is left. */
import { ok } from 'node:assert'
import { vmRunState } from '../../../coordinator/src/kinds/index.ts'
import { checkInvariants, type StateView } from '../../../coordinator/src/state/index.ts'
import { finishedCopies } from '../../../coordinator/src/testing/operations/imports.ts'
import { duplicateDevices, notCarriedOut } from '../properties.ts'
import type { Run } from './run.ts'

const MAX_STEPS = 150

/** `running` names the VMs that no request has stopped. `afterStep` may send further requests. */
export async function finishRun(
  run: Run,
  running: readonly string[],
  afterStep: () => Promise<void>,
): Promise<void> {
  const { cluster } = run
  const { state } = cluster
  const isBusy = (): boolean =>
    cluster.agents.some((agent) => agent.hasNews()) ||
    notCarriedOut(cluster).length > 0 ||
    unfinished(state, running).length > 0

  for (const agent of cluster.agents) {
    if (!agent.isConnected()) await agent.connect(cluster.term())
  }

  const liftAt = run.pick([0, 3, 15])
  for (let step = 0; step < MAX_STEPS && (step < 2 || isBusy()); step++) {
    if (step >= liftAt) await actAsUsers(run)

    await run.step()
    await afterStep()
  }

  const problems = [
    ...unfinished(state, running),
    ...checkInvariants(state).map((violation) => JSON.stringify(violation)),
    ...duplicateDevices(cluster),
    ...notCarriedOut(cluster),
  ]

  ok(problems.length === 0, problems.join('\n'))
}

/** Ends what only a user or a client can end. */
async function actAsUsers({ cluster, send }: Run): Promise<void> {
  const { state } = cluster
  if (state.cluster.get('info')?.shutDownAt) await send(['StartCluster', {}])

  for (const { meta, status } of [...state.table('tenant').values()]) {
    if (status.suspension) await send(['ResumeTenant', { name: meta.name }])
  }

  for (const fields of [...finishedCopies(state)]) await send(['RecordImportProgress', fields])

  for (const { kind, meta, waiting } of state.runningOperations()) {
    const awaitsUser = kind === 'VolumeExport' || waiting?.reason.includes('to be detached')
    if (awaitsUser) await send(['CancelOperation', { name: meta.name }])
  }
}

function unfinished(state: StateView, running: readonly string[]): readonly string[] {
  const operations = state
    .runningOperations()
    .map(({ kind, subject, waiting }) => `${kind} of ${subject} waits for ${waiting?.reason}`)

  const stopped = running.flatMap((name) => {
    const vm = state.virtualMachines.get(name)
    if (!vm || vm.status.phase === 'Running') return []

    // The administrator has moved its disk away, and its status says so.
    const { hold } = vmRunState(state, vm)
    if (hold?.kind === 'DisksElsewhere') return []

    // Only its owner can choose between the snapshot and another restore.
    if (hold?.kind === 'PartialRestore') return []
    return `VM ${name} is ${vm.status.phase}, although nobody stopped it (${hold?.message})`
  })

  return [...operations, ...stopped]
}
