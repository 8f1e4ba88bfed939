/** Shows how many more VMs of each flavor fit in the cluster. */

import { QueryView, Section, Table } from '../../components/index.ts'
import { useRemainingCapacity } from '../../data/index.ts'
import { count } from '../../format.ts'
import { routeHref } from '../../route.ts'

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
