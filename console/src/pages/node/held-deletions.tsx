/** Lists the deletions that are held on a node since a cluster restore, and confirms them. */
import { callApi, confirmHeldDeletions, listHeldDeletions } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { type Action, ActionButtons, type Managed } from '../../actions/index.ts'
import { type Column, Section, Table } from '../../components/index.ts'
import { useQuery } from '../../data/index.ts'
import { cli } from '../../forms/index.ts'

/** Its name is the deletion's subject, such as "volume/data". */
interface HeldDeletion extends Managed {
  readonly node: string
  readonly action: string
}

const CONFIRM: Action<HeldDeletion> = {
  title: 'Confirm',
  done: 'confirmed',
  method: 'ConfirmHeldDeletions',
  loses: true,
  commandOf: ({ meta, node }) => cli('cluster deletions confirm', [meta.name], { node }),
  async run({ action, meta, node }, _, dryRun) {
    await callApi(confirmHeldDeletions, { subject: meta.name, node, dryRun })
    return `${node} will ${action}. Its data may be newer than the restored cluster state.`
  },
}

const COLUMNS: readonly Column<HeldDeletion>[] = [
  ['Subject', ({ meta }) => meta.name, 'strong'],
  ['Held action', ({ action }) => action],
  ['Actions', (row) => <ActionButtons actions={[CONFIRM]} rows={[row]} noun="deletion" small />],
]

/** Shows nothing unless a deletion is held. */
export function HeldDeletions({ node }: { readonly node: string }): JSX.Element | null {
  const answer = useQuery(listHeldDeletions, {}, { on: ['node', 'volume'], everyMs: 30_000 })
  const rows = (answer.value?.deletions ?? [])
    .filter((one) => one.node === node)
    .map(({ action, subject }) => ({ meta: { name: subject }, node, action }))
  if (rows.length === 0) return null

  return (
    <div class="grid">
      <Section title="Deletions held since the restore">
        <Table caption="Held deletions" columns={COLUMNS} rows={rows} />
      </Section>
    </div>
  )
}
