/** `keelson volume sync`: list, suspend, resume or prioritize DRBD resyncs. */
import {
  ListResyncsResponse,
  ReplicationServiceService,
  type Resync,
  resyncStateToJSON,
  UpdateResyncResponse,
  VolumeServiceService,
} from '@keelson/shared/api'
import {
  type Column,
  count,
  enumLabel,
  renderTable,
  size,
  toneOf,
  until,
} from '../../output/index.ts'
import { listJson, outcomeView } from '../../resource/index.ts'
import {
  argument,
  defineGroup,
  defineVerb,
  mutationFlags,
  optionalArgument,
  required,
  type Session,
  type Verb,
  wholeNumber,
} from '../../verb/index.ts'

const NAME = { name: argument('name of the volume', 'volume') }
const FILTER = { name: optionalArgument('only this volume', 'volume') }
const priorityFlag = wholeNumber(
  'number',
  'resync priority; higher values go first (default: 0)',
  [-1000, 1000],
)

const list = defineVerb({
  name: 'list',
  summary: 'list running and queued resyncs in order',
  args: FILTER,
  examples: ['volume sync list', 'volume sync list data'],
  run: ({ args, session }) => printQueue(session, args.name),
})

const update = defineVerb({
  name: 'update',
  summary: "change the priority of a volume's resyncs",
  args: NAME,
  flags: { priority: required(priorityFlag), ...mutationFlags },
  examples: ['volume sync update data --priority 5'],
  run: ({ args, flags, session }) => change(session, args.name, flags),
})

function pauseVerb(name: 'suspend' | 'resume'): Verb {
  return defineVerb({
    name,
    summary: `${name} a volume's resyncs`,
    description: 'Use cluster settings set to pause all resyncs or limit their concurrency.',
    args: NAME,
    flags: mutationFlags,
    examples: [`volume sync ${name} data`],
    run: ({ args, flags: { dryRun }, session }) =>
      change(session, args.name, { dryRun, paused: name === 'suspend' }),
  })
}

/** `volume sync`. */
export const sync = defineGroup('sync', 'list, suspend or prioritize DRBD resyncs', [
  list,
  update,
  pauseVerb('suspend'),
  pauseVerb('resume'),
])

interface ResyncChange {
  readonly dryRun: boolean
  readonly paused?: boolean | undefined
  readonly priority?: number | undefined
}

async function change(
  session: Session,
  name: string,
  { dryRun, paused, priority }: ResyncChange,
): Promise<void> {
  const client = await session.client()
  const { updateResync } = ReplicationServiceService
  const response = await client.call(updateResync, { volume: name, paused, priority, dryRun })
  const state = paused === undefined ? `of priority ${priority}` : paused ? 'held' : 'not held'
  const outcome = `copies ${dryRun ? 'would be' : 'are'} ${state}`
  await session.print(outcomeView(`volume/${name}`, outcome, UpdateResyncResponse.toJSON(response)))
}

async function printQueue(session: Session, name: string | undefined): Promise<void> {
  const client = await session.client()
  const volume = name?.includes('/')
    ? (await client.call(VolumeServiceService.getVolume, { name })).volume?.meta?.name
    : name

  const response = await client.call(ReplicationServiceService.listResyncs, {})
  const resyncs = response.resyncs.filter((each) => volume === undefined || each.volume === volume)
  await session.print({
    json: listJson('resyncs', ListResyncsResponse.toJSON({ ...response, resyncs })),
    names: [...new Set(resyncs.map((each) => `volume/${each.volume}`))],
    human: (style) => renderTable(columnsOf(style.nowMs), resyncs, style),
  })

  if (session.format !== 'table' && session.format !== 'wide') return

  const left = resyncs.reduce((sum, { remainingBytes }) => sum + remainingBytes, 0n)
  session.progress.note(
    resyncs.length === 0 ? 'no resyncs in progress' : `${size(left)} left in total`,
  )
}

function columnsOf(nowMs: number): readonly Column<Resync>[] {
  return [
    { title: 'VOLUME', cell: ({ volume }) => volume },
    { title: 'FROM', cell: ({ fromNode }) => fromNode },
    { title: 'TO', cell: ({ toNode }) => toNode },
    {
      title: 'STATE',
      cell: ({ state }) => enumLabel(resyncStateToJSON(state), 'RESYNC_STATE_'),
      tone: toneOf,
    },
    { title: 'LEFT', cell: ({ remainingBytes }) => size(remainingBytes), right: true },
    {
      title: 'RATE',
      cell: ({ rateBytes }) => (rateBytes ? `${size(rateBytes)}/s` : ''),
      right: true,
    },
    { title: 'DONE', cell: ({ expectedAt }) => doneIn(expectedAt, nowMs) },
    { title: 'PRIORITY', cell: ({ priority }) => count(priority), right: true },
  ]
}

/** A copy that takes longer than expected is about to be done, not expired. */
function doneIn(expectedAt: Date | undefined, nowMs: number): string {
  return until(expectedAt && new Date(Math.max(expectedAt.getTime(), nowMs + 1)), nowMs)
}
