/** The section of the VM page that lists the VM's snapshots. */
import type { VirtualMachine, VmSnapshot } from '@keelson/shared/model'
import { listVmSnapshots } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { ActionButtons, SNAPSHOT_VM, VM_SNAPSHOT_ACTIONS } from '../../actions/index.ts'
import { type Column, QueryView, Section, Table } from '../../components/index.ts'
import { useQuery } from '../../data/index.ts'
import { bytes, formatDateTime } from '../../format.ts'
import { VOLUME_PHASES } from '../../status-labels.ts'
import { Status } from '../resource-list/index.ts'

const COLUMNS: readonly Column<VmSnapshot>[] = [
  ['Name', ({ meta }) => meta.name, 'name'],
  [
    'State',
    ({ status }) => (
      <>
        <Status of={VOLUME_PHASES[status.phase]} />
        <p class="dim">{status.message}</p>
      </>
    ),
  ],
  ['Taken (UTC)', ({ meta }) => formatDateTime(meta.createdAt)],
  ['Size', ({ status }) => bytes(status.sizeBytes)],
  [
    '',
    (snapshot) => (
      <ActionButtons actions={VM_SNAPSHOT_ACTIONS} rows={[snapshot]} noun="snapshot" small />
    ),
    'row-actions',
  ],
]

export function Snapshots({ of: vm }: { readonly of: VirtualMachine }): JSX.Element {
  const query = { virtualMachine: vm.meta.name, orderBy: '-meta.createdAt' }
  const answer = useQuery(listVmSnapshots, query, { on: ['vmSnapshot', 'snapshot'] })
  return (
    <Section
      title="Snapshots"
      aside={<ActionButtons actions={[SNAPSHOT_VM]} rows={[vm]} noun="VM" small />}
    >
      <QueryView of={answer}>
        {({ vmSnapshots }) => (
          <Table caption="Snapshots" columns={COLUMNS} rows={vmSnapshots} empty="None." />
        )}
      </QueryView>
    </Section>
  )
}
