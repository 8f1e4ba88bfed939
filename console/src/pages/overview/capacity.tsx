/** Remaining capacity and failure tolerance. */

import { to } from '../../address.ts'
import { useLosses, useRoom } from '../../data/index.ts'
import { count, many } from '../../format.ts'
import { Answered, Section, State, Table } from '../../parts/index.ts'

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

/** Which rack and node failures the cluster survives. */
export function Losses() {
  return (
    <Section title="Failure tolerance" aside={<a href={to('capacity')}>Details</a>}>
      <Answered of={useLosses()} computes>
        {({ hosts, racks }) => {
          const breaking = hosts.filter(({ holds }) => !holds)
          const worst = Math.max(0, ...breaking.map(({ breakCount }) => breakCount))
          const anyHost = { name: 'any one node', holds: breaking.length === 0, breakCount: worst }
          const some = racks
            .filter(({ domains }) => domains[0] !== '')
            .toSorted((a, b) => Number(a.holds) - Number(b.holds))
            .slice(0, 4)
          return (
            <>
              <Table
                caption="Tolerated failures"
                columns={[
                  ['Loss of', ({ name }) => name],
                  [
                    '',
                    ({ breakCount, holds }) =>
                      holds ? (
                        <State tone="ok">survived</State>
                      ) : (
                        <State tone="bad">stops {breakCount}</State>
                      ),
                  ],
                ]}
                rows={[
                  ...some.map((one) => ({
                    ...one,
                    name: one.domains.join(' and '),
                  })),
                  anyHost,
                ]}
              />
              {breaking.length > 0 && (
                <p class="dim after">
                  Failure not tolerated for {many(breaking.length, 'node')}:{' '}
                  <a href={`${to('racks')}?by=loss`}>
                    {breaking
                      .slice(0, 6)
                      .map(({ domains }) => domains[0])
                      .join(', ')}
                    {breaking.length > 6 && ' and others'}
                  </a>
                </p>
              )}
            </>
          )
        }}
      </Answered>
    </Section>
  )
}
