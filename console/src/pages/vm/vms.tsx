/** The definition of the VM list. */
import type { VirtualMachine } from '@keelson/shared/model'
import { type ListVirtualMachinesResponse, listVirtualMachines } from '@keelson/shared/web'
import { CREATE_VM, VM_ACTIONS } from '../../actions/index.ts'
import { State } from '../../components/index.ts'
import { bytes, count, countWithNoun } from '../../format.ts'
import type { ListDefinition } from '../resource-list/index.ts'
import { FirstSteps } from './first-steps.tsx'
import { addressesOf, vmStatusLabel } from './state.ts'

const dash = <span class="faint">–</span>

/** The VM list. */
export const VMS: ListDefinition<VirtualMachine, ListVirtualMachinesResponse, undefined> = {
  page: 'machines',
  title: 'VMs',
  noun: 'VM',
  command: 'vm',
  source: {
    method: listVirtualMachines,
    on: ['vm'],
    rowsOf: ({ virtualMachines }) => virtualMachines,
  },
  grammar: {
    is: {
      failed: { title: 'Failed', where: 'status.phase=Failed|Unknown' },
      pending: { title: 'Unschedulable', where: 'status.phase=Pending' },
      moving: { title: 'Migrating', where: 'status.targetNode!=' },
      running: { title: 'Running', where: 'status.phase=Running|Migrating' },
      stopped: { title: 'Stopped', where: 'status.phase=Stopped' },
    },
    fields: {
      tenant: 'meta.tenant',
      node: 'status.node',
      standby: 'status.standbyNode',
      volume: 'status.disks.volume',
      ip: 'status.interfaces.ipAddresses',
      network: 'status.interfaces.network',
    },
    addresses: { ip: 'status.interfaces.ipAddresses', mac: 'status.interfaces.macAddress' },
  },
  placeholder: 'Filter: name, is:running, tenant:shop, node:n1, label:env=prod',
  orderBy: '-status.phase',
  columns: [
    {
      title: 'State',
      width: '128px',
      by: '-status.phase',
      cell: (vm) => {
        const [tone, word] = vmStatusLabel(vm)
        return <State tone={tone}>{word}</State>
      },
    },
    {
      title: 'Name',
      width: 'minmax(150px, 1.4fr)',
      kind: 'strong',
      by: 'meta.name',
      cell: ({ meta, spec }) => (
        <>
          <span title={meta.name}>{meta.name}</span>
          {spec.displayName && <bdi class="display-name">{spec.displayName}</bdi>}
        </>
      ),
    },
    {
      title: 'Node',
      width: 'minmax(90px, .6fr)',
      by: 'status.node',
      cell: ({ status }) => status.node || dash,
    },
    {
      title: 'CPUs',
      width: '50px',
      kind: 'num',
      by: '-spec.compute.vcpus',
      cell: ({ spec }) => count(spec.compute.vcpus),
    },
    {
      title: 'Memory',
      width: '74px',
      kind: 'num',
      by: '-spec.compute.memoryBytes',
      cell: ({ spec }) => (
        <span title={`${count(spec.compute.memoryBytes)} bytes`}>
          {bytes(spec.compute.memoryBytes)}
        </span>
      ),
    },
    {
      title: 'Tenant',
      width: 'minmax(84px, .4fr)',
      by: 'meta.tenant',
      cell: ({ meta }) => meta.tenant ?? <span class="faint">administrator</span>,
    },
    {
      title: 'Addresses',
      width: 'minmax(130px, 1fr)',
      kind: 'dim',
      cell: (vm) => {
        const addresses = addressesOf(vm)
        return addresses.length > 0 ? (
          <span title={addresses.join(', ')}>{addresses.join('  ')}</span>
        ) : (
          dash
        )
      },
    },
    {
      title: 'Failover node',
      width: 'minmax(90px, .6fr)',
      by: 'status.standbyNode',
      cell: ({ status }) => status.standbyNode || dash,
    },
  ],
  narrowCount: 5,
  useNotes: () => undefined,
  actions: VM_ACTIONS,
  create: CREATE_VM,
  sumOf: (vms) => {
    const cpus = vms.reduce((sum, { spec }) => sum + spec.compute.vcpus, 0)
    const memory = vms.reduce((sum, { spec }) => sum + spec.compute.memoryBytes, 0)
    return `${countWithNoun(cpus, 'CPU')}, ${bytes(memory)}`
  },
  empty: FirstSteps,
  picked: new Map(),
}
