/** Is anything at risk, what needs me, what is under way, how much room is there, what may I lose? */

import { useEvents } from '../data/index.ts'
import { Events, Section } from '../parts/index.ts'
import { Copies, Losses, Needs, Picture, Room, Verdict } from './overview/index.ts'

export function Overview() {
  return (
    <div class="page">
      <Verdict />
      <div class="grid overview-a">
        <Needs />
        <Picture />
      </div>
      <div class="grid overview-b">
        <Copies />
        <Room />
        <Losses />
      </div>
      <div class="grid overview-c">
        <Section title="Recent changes">
          <Events of={useEvents(14)} />
        </Section>
      </div>
    </div>
  )
}
