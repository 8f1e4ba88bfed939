/** Remaining capacity. */

import { routeHref } from '../../address.ts'
import { useRemainingCapacity } from '../../data/index.ts'
import { count } from '../../format.ts'
import { QueryView, Section, Table } from '../../parts/index.ts'

/** How many more VMs of each flavor fit. */
export function RemainingCapacity() {
  return (
    <Section title="Remaining capacity" aside={<a href={routeHref('capacity')}>What if</a>}>
      <QueryView of={useRemainingCapacity()} computes>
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
      </QueryView>
    </Section>
  )
}
