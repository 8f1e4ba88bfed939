/** The section of the VM page that lists the VM's disks. */
import type { VirtualMachine, VirtualMachineDiskStatus } from '@keelson/shared/model'
import { getStorageClass, getVolume } from '@keelson/shared/web'
import type { JSX } from 'preact'
import {
  ActionButtons,
  ADD_DISK,
  ATTACH_VOLUME,
  detachDisk,
  GROW_VOLUME,
} from '../../actions/index.ts'
import { Section, State, Table } from '../../components/index.ts'
import { useQuery } from '../../data/index.ts'
import { bytes, diskLimits } from '../../format.ts'
import { routeHref } from '../../route.ts'

interface DiskProps {
  readonly disk: VirtualMachineDiskStatus
}

const useVolume = ({ volume: name }: VirtualMachineDiskStatus) =>
  useQuery(getVolume, { name }, { on: ['volume'] }).value?.volume

export function Disks({ of: vm }: { readonly of: VirtualMachine }): JSX.Element {
  const locality = (isLocal: boolean): string =>
    (vm.status.node && (isLocal ? 'local' : 'remote')) || '–'

  return (
    <Section
      title="Disks"
      aside={<ActionButtons actions={[ADD_DISK, ATTACH_VOLUME]} rows={[vm]} noun="VM" small />}
    >
      <Table
        caption="Disks"
        rows={vm.status.disks}
        empty="None."
        columns={[
          ['Disk', ({ name }) => name, 'name'],
          ['Volume', ({ volume }) => <a href={routeHref('volumes', volume)}>{volume}</a>, 'name'],
          ['Size', (disk) => <Size disk={disk} />],
          ['Limits', (disk) => <Limits disk={disk} />],
          [
            'Data',
            ({ local, message }) =>
              message ? <State tone="warn">{message}</State> : locality(local),
          ],
          ['', (disk) => <DiskActions disk={disk} vm={vm} />, 'row-actions'],
        ]}
      />
    </Section>
  )
}

function Size({ disk }: DiskProps): string {
  const volume = useVolume(disk)
  return volume ? bytes(volume.spec.sizeBytes) : '–'
}

function Limits({ disk }: DiskProps): string {
  const name = useVolume(disk)?.spec.storageClass
  const { value } = useQuery(getStorageClass, name ? { name } : undefined, {
    on: ['class'],
  })

  return diskLimits(value?.storageClass?.spec.vmDiskLimits)
}

function DiskActions({
  disk,
  vm,
}: DiskProps & { readonly vm: VirtualMachine }): JSX.Element | null {
  const volume = useVolume(disk)
  if (vm.spec.disks.find(({ name }) => name === disk.name)?.bus === 'Firmware') return null
  if (disk.volume === vm.status.rescue?.volume) return null
  return (
    <div class="actions">
      {volume && <ActionButtons actions={[GROW_VOLUME]} rows={[volume]} noun="volume" small />}
      <ActionButtons actions={[detachDisk(disk.name)]} rows={[vm]} noun="VM" small />
    </div>
  )
}
