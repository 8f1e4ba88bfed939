/** The expandable panel of tasks and events below every page. Running tasks stay visible. */

import type { Operation } from '@keelson/shared/model'
import { listOperations } from '@keelson/shared/web'
import { Bar, Events, Glyph, Subject } from '../components/index.ts'
import { useEvents, useQuery } from '../data/index.ts'
import { clock, countWithNoun, humanizeName } from '../format.ts'
import { RecentTasks } from '../pages/index.ts'
import { taskTitle } from '../status-labels.ts'

export type Tab = 'tasks' | 'events' | ''

/** Running tasks beside each other. */
const SHOWN = 8

export function Dock({ onTab, tab }: { readonly tab: Tab; readonly onTab: (tab: Tab) => void }) {
  const question = {
    where: ['phase=Running'],
    pageSize: SHOWN,
    countTotal: true,
    hideInternal: true,
  }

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
                <span class="dim">{taskTitle(task)}</span>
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
          {tab === 'tasks' ? <RecentTasks /> : <Events of={events} />}
        </div>
      )}
    </section>
  )
}

function Progress({ of: { progressPercent } }: { readonly of: Operation }) {
  return <Bar parts={[[progressPercent / 100, '']]} label={`${progressPercent} %`} size="short" />
}
