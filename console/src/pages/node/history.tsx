/** The history of a node and its workloads, newest first. */

import { Events, Section } from '../../components/index.ts'
import { useEvents } from '../../data/index.ts'

const SHOWN = 12

export function NodeHistory({ host }: { readonly host: string }) {
  const events = useEvents(SHOWN, `node/${host}`, `pool/${host}`)
  return (
    <div class="grid grow">
      <Section title="Node events" kind="happened">
        {events.length === 0 ? <p class="dim">No events yet.</p> : <Events of={events} />}
      </Section>
    </div>
  )
}
