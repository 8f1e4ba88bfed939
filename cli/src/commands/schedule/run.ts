/** `keelson schedule run`: run a schedule now. */
import {
  RunScheduleResponse,
  type Schedule,
  type ScheduleRun,
  ScheduleServiceService,
} from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { waiterFor } from '../../noun/index.ts'
import { outcomeView, requireResponseField } from '../../resource/index.ts'
import {
  argument,
  defineVerb,
  mutationFlags,
  type Session,
  toggle,
  waitFlags,
} from '../../verb/index.ts'
import { previewOf, runCounts, scheduleKind } from './kind.ts'

/** `schedule run`. */
export const run = defineVerb({
  name: 'run',
  summary: 'run a schedule now',
  description:
    'Works on a suspended schedule too, and applies the retention rules. Fails if a source ' +
    'still fails after its retries. If a run is waiting for a retry, that starts now. The run ' +
    'continues if the command times out.',
  args: { name: argument('name of the schedule', 'schedule') },
  flags: {
    releaseHeld: toggle('also expire what has been held since a restore of the cluster state'),
    ...mutationFlags,
    ...waitFlags,
  },
  examples: ['schedule run nightly --timeout 2h', 'schedule run nightly --no-wait'],
  async run({ args: { name }, flags: { dryRun, releaseHeld, wait }, session }) {
    const print = (schedule: Schedule, outcome: string): Promise<void> =>
      session.print(
        outcomeView(`schedule/${name}`, outcome, RunScheduleResponse.toJSON({ schedule })),
      )

    const client = await session.client()
    const response = await client.call(ScheduleServiceService.runSchedule, {
      name,
      dryRun,
      releaseHeld,
    })

    const started = requireResponseField(response.schedule, `schedule "${name}"`)
    if (dryRun) return print(started, `would run now: ${previewOf(started)}`)
    if (!wait) return print(started, 'started')

    const finished = await waitForRun(session, started)
    const result = requireResponseField(finished.status?.lastRun, 'last run')
    if (result.failed === 0) return print(finished, `finished: ${runCounts(result)}`)
    throw new KeelsonError('ABORTED', `schedule "${name}" failed: ${runCounts(result)}`, {
      details: failuresOf(result),
    })
  },
})

function failuresOf(run: ScheduleRun | undefined): string[] {
  return (run?.failures ?? []).map(({ message, subject }) => `${subject}: ${message}`)
}

function waitForRun(session: Session, started: Schedule): Promise<Schedule> {
  const { sequence } = requireResponseField(started.status?.currentRun, 'current run')
  const wait = waiterFor({
    resource: 'Schedule',
    kind: scheduleKind,
    isReady: ({ status }) => (status?.lastRun?.sequence ?? 0) >= sequence,
    standing: ({ status }) => ({
      summary: status?.currentRun
        ? `${runCounts(status.currentRun)} of ${status.sourceCount}`
        : 'finished',
      problems: failuresOf(status?.currentRun),
    }),
  })

  return wait(session, started, 'ready')
}
