/** The table of tasks, which the API and the CLI call operations. */
import type { Operation } from '@keelson/shared/model'
import { cancelOperation, listOperations, serverNow } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { type Action, ActionButtons } from '../../actions/index.ts'
import { type Column, QueryView, State, Subject, Table } from '../../components/index.ts'
import { useQuery } from '../../data/index.ts'
import { ago, duration, formatDateTime } from '../../format.ts'
import { routeHref } from '../../route.ts'
import { OPERATION_PHASES, taskTitle } from '../../status-labels.ts'

interface Props {
  readonly of: Operation
}

/** Operations that start moves do not take them back. */
const AFTER_CANCELLATION: Partial<Record<Operation['kind'], string>> = {
  NodeDrain: 'starts no more moves; the running ones finish, and the node stays cordoned',
  PoolDrain: 'starts no more moves; the running ones finish, and the pool stays cordoned',
  Rebalance: 'starts no more moves; the running ones finish',
}

const CANCEL: Action<Operation> = {
  title: 'Cancel task',
  done: 'cancelled',
  method: 'CancelOperation',
  async run(task, _, { send }) {
    const { deletions } = await send(cancelOperation, { name: task.meta.name })
    const deleted = deletions?.volumes ?? []
    const outcome = AFTER_CANCELLATION[task.kind] ?? 'stops'
    return deleted.length > 0 ? `${outcome}, and deletes ${deleted.join(', ')}` : outcome
  },
}

const COLUMNS: readonly Column<Operation>[] = [
  ['Task', (task) => <Subject of={task.subject}>{taskTitle(task)}</Subject>, 'strong'],
  ['State', (task) => <TaskState of={task} />],
  ['User', ({ startedBy }) => <span title={startedBy}>{userOf(startedBy)}</span>],
  ['Started (UTC)', ({ meta }) => formatDateTime(meta.createdAt), 'nowrap'],
  ['Ended (UTC)', ({ finishedAt }) => (finishedAt ? formatDateTime(finishedAt) : '–'), 'nowrap'],
  [
    'Duration',
    ({ finishedAt = serverNow(), meta }) => duration(finishedAt - meta.createdAt),
    'num',
  ],
  ['Details', (task) => <Details of={task} />, 'dim'],
  ['', (task) => task.phase === 'Running' && <Cancel of={task} />, 'row-actions'],
]

function userOf(actor: string | undefined): string {
  if (actor === undefined) return '–'
  return actor.startsWith('user/') ? actor.slice('user/'.length) : 'automatic'
}

function TaskState({ of: { phase, progressPercent, waiting } }: Props): JSX.Element {
  if (waiting?.stalled) return <State tone="warn">Stalled</State>

  const [tone, word] = OPERATION_PHASES[phase]
  return <State tone={tone}>{phase === 'Running' ? `${word}, ${progressPercent} %` : word}</State>
}

function Details({ of: { message, meta, waiting } }: Props): JSX.Element {
  return (
    <div title={meta.name}>
      {message}
      {waiting && (
        <p>
          Waiting for {waiting.reason} (since {ago(waiting.since)})
        </p>
      )}
      {waiting?.remedy && <p>Next step: {waiting.remedy}</p>}
    </div>
  )
}

function Cancel({ of: task }: Props): JSX.Element {
  const action = { ...CANCEL, target: taskTitle(task) }
  return <ActionButtons actions={[action]} rows={[task]} noun="task" small />
}

export function TaskTable({ of }: { readonly of: readonly Operation[] }): JSX.Element {
  return <Table caption="Tasks, the newest first" columns={COLUMNS} rows={of} empty="No tasks." />
}

export function RecentTasks(): JSX.Element {
  const request = { pageSize: 50, hideInternal: true }
  const answer = useQuery(listOperations, request, { on: ['operation'] })

  return (
    <>
      <QueryView of={answer}>{({ operations }) => <TaskTable of={operations} />}</QueryView>
      <p class="after">
        <a href={routeHref('tasks')}>Show all tasks</a>
      </p>
    </>
  )
}
