/** Remaining capacity. */

import { to } from '../../address.ts'
import { useRoom } from '../../data/index.ts'
import { count } from '../../format.ts'
import { Answered, Section, Table } from '../../parts/index.ts'

/** How many more VMs of each flavor fit. */
export function Room() {
  return (
    <Section title="Remaining capacity" aside={<a href={to('capacity')}>What if</a>}>
      <Answered of={useRoom()} computes>
        {({ flavors }) => (
          <Table
            caption="How many more VMs fit"
            columns={[
              ['VM', ({ flavor }) => flavor],
              ['Now', ({ now }) => count(now?.count ?? 0), 'num strong'],
              ['−1 rack', ({ withDomainLoss }) => count(withDomainLoss?.count ?? 0), 'num'],
              ['Limited by', ({ now }) => <span class="dim">{now?.bindingResource}</span>],
            ]}
            rows={flavors}
          />
        )}
      </Answered>
    </Section>
  )
}
