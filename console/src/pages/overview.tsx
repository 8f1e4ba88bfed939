/** Is anything at risk, what needs me, what is under way, how much room is there, what may I lose? */

import { useEvents } from '../data/index.ts'
import { Events, Section } from '../parts/index.ts'
import { Copies, Losses, Needs, Picture, Room, Verdict } from './overview/index.ts'
import type { Page } from './page.ts'

export const overview: Page = {
  name: 'overview',
  title: 'Overview',
  key: 'o',
  view: Overview,
  needs: 'SummarizeNodes',
  icon: 'M2 8.5 8 3l6 5.5M4 7.5V13h8V7.5',
}

function Overview() {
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
