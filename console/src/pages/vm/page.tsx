/** The page of one VM. */
import type { Condition, VirtualMachine } from '@keelson/shared/model'
import { getVirtualMachine } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { ActionButtons, VM_ACTIONS } from '../../actions/index.ts'
import { Charts } from '../../charts/index.ts'
import { cli } from '../../commands/index.ts'
import { CopyCommand, QueryView, usePageKeys } from '../../components/index.ts'
import { useEvents, useQuery } from '../../data/index.ts'
import { Screen } from '../../terminal/index.ts'
import { VmBackups } from '../backup/index.ts'
import { Conditions, History, NodeLink, Status, selectionHref } from '../resource-list/index.ts'
import { Disks } from './disks.tsx'
import { Interfaces, VmFloatingIps, VmSecurityGroups } from './networking.tsx'
import { Snapshots } from './snapshots.tsx'
import { vmStatusLabel } from './state.ts'
import { Summary } from './summary.tsx'

export function VmPage({ name }: { readonly name: string }): JSX.Element {
  const answer = useQuery(getVirtualMachine, { name }, { on: ['vm', 'node', 'volume'] })
  const vm = answer.value?.virtualMachine
  usePageKeys((key) => {
    if (key === 'Escape') location.hash = selectionHref('machines')
  })

  return (
    <div class="page">
      <header class="title">
        <a class="sub" href={selectionHref('machines')}>
          VMs /
        </a>
        <h1>{name}</h1>
        {vm?.spec.displayName && <bdi class="sub">{vm.spec.displayName}</bdi>}
        {vm && <Status of={vmStatusLabel(vm)} />}
        <span class="acts">
          <CopyCommand command={cli('vm show', [name])} />
        </span>
      </header>
      <div class="vm-toolbar">
        <QueryView of={answer} noun="VM">
          {() => vm && <Toolbar of={vm} />}
        </QueryView>
      </div>
      {vm && <Sections of={vm} />}
    </div>
  )
}

/** The summary shows migration. A VM that is off needs no node, so it is not warned of having none. */
function isNotable({ status }: VirtualMachine, { reason, type }: Condition): boolean {
  const isAtRest = status.phase === 'Stopped' && ['Halted', 'NoPlace'].includes(reason)
  return type !== 'LiveMigratable' && !isAtRest
}

function awaitsRestart({ status }: VirtualMachine): boolean {
  return status.engine?.message.includes('at the next start') ?? false
}

function Toolbar({ of: vm }: { readonly of: VirtualMachine }): JSX.Element {
  return (
    <>
      <ActionButtons actions={VM_ACTIONS} rows={[vm]} noun="VM" />
      <Elsewhere of={vm} />
      <Silent of={vm} />
      <Conditions of={vm.status.conditions.filter((condition) => isNotable(vm, condition))} />
      {awaitsRestart(vm) && <p class="note warn">Some changes take effect only after a restart.</p>}
    </>
  )
}

function Sections({ of: vm }: { readonly of: VirtualMachine }): JSX.Element {
  const { name } = vm.meta
  return (
    <div class="grid grow vm-page">
      <div>
        <Summary of={vm} />
        <Disks of={vm} />
        <Interfaces of={vm} />
        <VmFloatingIps of={vm} />
        <VmSecurityGroups of={vm} />
        <Snapshots of={vm} />
        <VmBackups of={vm} />
      </div>
      <div>
        <Screen of={vm} />
        <Charts of={[{ kind: 'vm', name }]} />
        <History of={useEvents(12, `vm/${name}`)} />
      </div>
    </div>
  )
}

/** Shows where to edit a VM that Kubernetes manages. */
function Elsewhere({ of: { meta } }: { readonly of: VirtualMachine }) {
  if (!meta.kubernetes) return null

  const { kind, name, namespace } = meta.kubernetes
  const scope = namespace ? ` -n ${namespace}` : ''
  return (
    <div class="note elsewhere">
      <p>
        Managed by Kubernetes as {kind} <b>{name}</b>
        {namespace && ` in namespace ${namespace}`}. Edit or delete it there.
      </p>
      <CopyCommand command={`kubectl${scope} edit ${kind.toLowerCase()} ${name}`} look="small" />
    </div>
  )
}

/** Explains why a VM on an unreachable node has not failed over, and how to trigger that. */
function Silent({ of: { status } }: { readonly of: VirtualMachine }) {
  if (status.phase !== 'Unknown') return null
  return (
    <div class="note warn elsewhere">
      <p>
        <NodeLink name={status.node} /> is unreachable, and the VM may still be running there. The
        VM fails over once that node is fenced.
      </p>
      <CopyCommand command={`keelson node confirm-off ${status.node}`} look="small" />
    </div>
  )
}
