/** The expandable panel of tasks and events below every page. Running tasks stay visible. */

import type { Operation, OperationWait } from '@keelson/shared/model'
import { listOperations } from '@keelson/shared/web'
import { Bar, Events, Glyph, State, Subject } from '../components/index.ts'
import { useEvents, useQuery } from '../data/index.ts'
import { ago, clock, countWithNoun, humanizeName } from '../format.ts'
import { OPERATION_PHASES } from '../status-labels.ts'

export type Tab = 'tasks' | 'events' | ''

/** Running tasks beside each other. */
const SHOWN = 8

const titleOf = ({ kind, subject }: Operation) =>
  `${humanizeName(kind)} ${subject.slice(subject.indexOf('/') + 1)}`

export function Dock({ onTab, tab }: { readonly tab: Tab; readonly onTab: (tab: Tab) => void }) {
  const question = { where: ['phase=Running'], pageSize: SHOWN, countTotal: true }
  const tasks = useQuery(listOperations, question, { on: ['operation', 'volume'] }).value
  const events = useEvents(tab === 'events' ? 200 : 1)
  const running = tasks?.operations ?? []
  const last = events.at(0)
  const button = (name: Tab, content: preact.ComponentChildren) => (
    <button
      type="button"
      aria-expanded={tab === name}
      onClick={() => onTab(tab === name ? '' : name)}
    >
      {content}
    </button>
  )
  return (
    <section id="dock" aria-label="Tasks and events">
      <div class="dock-bar">
        {button(
          'tasks',
          <>
            <Glyph tone={running.length > 0 ? 'work' : 'ok'} />
            {countWithNoun(tasks?.totalSize ?? 0, 'task')} running
          </>,
        )}
        {button('events', 'Events')}
        <span class="running">
          {tab === '' &&
            running.map((task) => (
              <Subject key={task.meta.name} of={task.subject}>
                <span class="dim">{titleOf(task)}</span>
                <Progress of={task} />
              </Subject>
            ))}
        </span>
        {tab === '' && last && (
          <span class="faint last">
            {clock(last.time)} {humanizeName(last.reason)}
          </span>
        )}
        <kbd title="Expand or collapse this panel">t</kbd>
      </div>
      {tab !== '' && (
        // Keys scroll it.
        // biome-ignore lint/a11y/noNoninteractiveTabindex: see above
        <div class="dock-body" tabIndex={0}>
          {tab === 'tasks' ? <Tasks /> : <Events of={events} />}
        </div>
      )}
    </section>
  )
}

function Progress({ of: { progressPercent } }: { readonly of: Operation }) {
  return <Bar parts={[[progressPercent / 100, '']]} label={`${progressPercent} %`} size="short" />
}

const STALLED = ['warn', 'Stalled'] as const

function Waiting({
  of: { reason, remedy, since },
}: {
  readonly of: OperationWait
}): preact.JSX.Element {
  return (
    <>
      <div>
        Waiting for {reason} (since {ago(since)})
      </div>
      {remedy && <div>Next step: {remedy}</div>}
    </>
  )
}

function Tasks() {
  const question = { orderBy: '-meta.createdAt', pageSize: 100 }
  const of = useQuery(listOperations, question, { on: ['operation'] }).value?.operations
  if (!of) return null
  if (of.length === 0) return <p class="dim">No tasks yet.</p>
  return (
    <table>
      <caption class="unseen">Tasks</caption>
      <tbody>
        {of.map((task) => {
          const [tone, word] = task.waiting?.stalled ? STALLED : OPERATION_PHASES[task.phase]
          return (
            <tr key={task.meta.name}>
              <td>
                <State tone={tone}>{word}</State>
              </td>
              <td>
                <Subject of={task.subject}>{titleOf(task)}</Subject>
              </td>
              <td>
                <Progress of={task} />
              </td>
              <td class="dim">
                {task.message}
                {task.waiting && <Waiting of={task.waiting} />}
              </td>
              <td class="num faint">{ago(task.meta.createdAt)}</td>
            </tr>
          )
        })}
      </tbody>
    </table>
  )
}
