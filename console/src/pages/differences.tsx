/** Shows what the nodes of a cluster on hold have that its state lacks, and ends the hold. */
import type { StateDifference } from '@keelson/shared/model'
import { acceptDifferences, getDifferences } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { type Action, ActionButtons, type Managed } from '../actions/index.ts'
import { type Column, Section, Table } from '../components/index.ts'
import { useQuery } from '../data/index.ts'
import { countWithNoun } from '../format.ts'

/** The report that the page shows. */
interface Shown extends Managed {
  readonly reportId: string
  readonly missingNodes: readonly string[]
}

const ACCEPT: Action<Shown> = {
  title: 'Accept differences',
  done: 'accepted',
  method: 'AcceptDifferences',
  loses: true,
  fieldsOf: ([shown]) =>
    shown?.missingNodes.length
      ? [
          {
            name: 'areOff',
            flag: 'off',
            label: `Powered off: ${shown.missingNodes.join(', ')}`,
            kind: 'flag',
          },
        ]
      : [],
  async run({ missingNodes, reportId }, { areOff }, { send }) {
    const offNodes = areOff ? [...missingNodes] : []
    const { report } = await send(acceptDifferences, { offNodes, reportId })
    const count = countWithNoun(report?.differences?.length ?? 0, 'difference')
    return `The cluster continues from its state, with ${count}. No data is deleted.`
  },
}

const COLUMNS: readonly Column<Partial<StateDifference>>[] = [
  ['Subject', ({ subject }) => subject, 'strong'],
  ['Difference', ({ found }) => found],
  ['If accepted', ({ outcome }) => outcome],
]

export function Differences(): JSX.Element | null {
  const report = useQuery(getDifferences, {}, { on: ['node'], everyMs: 5_000 }).value?.report
  if (!report) return null

  const { differences = [], id = '', missingNodes = [] } = report
  const shown = { meta: { name: 'cluster' }, reportId: id, missingNodes }
  return (
    <div class="grid">
      <Section title="Differences between the nodes and the cluster state">
        <p class="note warn" role="status">
          To lose nothing, restore the state from the archives of the nodes with keelson cluster
          restore. Accepting gives up the changes that the state lacks, but deletes no data.
        </p>
        {differences.length > 0 && (
          <Table caption="Differences" columns={COLUMNS} rows={differences} />
        )}
        <ActionButtons actions={[ACCEPT]} rows={[shown]} noun="cluster" />
      </Section>
    </div>
  )
}
