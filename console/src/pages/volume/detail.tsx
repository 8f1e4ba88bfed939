/** The detail panel of a volume. */
import {
  isDiskful,
  isRetired,
  type Replica,
  type Snapshot,
  unreachedSoleCopy,
  type Volume,
} from '@keelson/shared/model'
import { getVolume, listSnapshots, listVirtualMachines, listVmSnapshots } from '@keelson/shared/web'
import type { JSX } from 'preact'
import {
  ActionButtons,
  SNAPSHOT_ACTIONS,
  VM_SNAPSHOT_ACTIONS,
  VOLUME_ACTIONS,
} from '../../actions/index.ts'
import { Charts } from '../../charts/index.ts'
import { Facts, QueryView, Section, State, Table } from '../../components/index.ts'
import { useEvents, useQuery } from '../../data/index.ts'
import { bytes, count, formatDateTime, humanizeName } from '../../format.ts'
import { routeHref } from '../../route.ts'
import type { StatusLabel } from '../../status-labels.ts'
import { VolumeBackups } from '../backup/index.ts'
import { Conditions, Detail, History, NodeLink, PlacementLink } from '../resource-list/index.ts'
import { DegradedNotice, ResyncNotice, SafetyNotices } from './notes.tsx'
import { volumeStatusLabel, writtenBytes } from './state.tsx'
import { describeReplicaRole, ReplicaTopology } from './topology.tsx'

/** What the chosen volume consists of. */
export function VolumeDetail({ name }: { readonly name: string }) {
  const answer = useQuery(getVolume, { name }, { on: ['volume'] })
  const volume = answer.value?.volume
  return (
    <Detail page="volumes" name={name} said={volume && volumeStatusLabel(volume)}>
      <QueryView of={answer}>{({ volume }) => volume && <Parts of={volume} />}</QueryView>
      <Charts of={[{ kind: 'volume', name }]} />
      <History of={useEvents(8, `volume/${name}`)} />
    </Detail>
  )
}

function Parts({ of: volume }: { readonly of: Volume }) {
  const { meta, spec, status } = volume
  const written = writtenBytes(volume)
  return (
    <>
      <ReplicaTopology of={volume} />
      <ResyncNotice of={volume} />
      <DegradedNotice of={volume} />
      <SafetyNotices of={volume} />
      <Conditions of={status.conditions} />
      <ActionButtons actions={VOLUME_ACTIONS} rows={[volume]} noun="volume" small />
      <Facts
        of={[
          [
            'Size',
            <span key="size" title={`${count(spec.sizeBytes)} bytes`}>
              {bytes(spec.sizeBytes)}
              {written !== undefined && `, ${bytes(written)} written`}
            </span>,
          ],
          ['Tenant', meta.tenant ?? 'administrator'],
          ['Used by', <UsedBy key="used" of={volume} />],
          ['Placement', <PlacementLink key="place" kind="volume" name={meta.name} />],
          ...(spec.storageClass ? [['Class', spec.storageClass] as const] : []),
          ...(spec.deletionProtection ? [['Deletion protection', 'on'] as const] : []),
          ...(spec.encrypted ? [['Encryption', 'required'] as const] : []),
          ...labelsOf(meta.labels),
        ]}
      />
      <Section title="Replicas">
        <Table
          caption="Replicas"
          columns={[
            ['Node', ({ node }) => <NodeLink name={node} />, 'name'],
            ['Role', describeReplicaRole],
            ['State', (replica) => <ReplicaState of={replica} volume={volume} />],
            [
              'Written',
              ({ allocatedBytes }) => (allocatedBytes ? bytes(allocatedBytes) : '–'),
              'num',
            ],
          ]}
          rows={status.replicas}
        />
      </Section>
      <Snapshots of={meta.name} />
      <VmSnapshots of={meta.name} />
      <VolumeBackups of={volume} />
    </>
  )
}

const labelsOf = (labels: Readonly<Record<string, string>>) => {
  const all = Object.entries(labels).map(([key, value]) => `${key}=${value}`)
  return all.length > 0 ? [['Labels', all.join(', ')] as const] : []
}

function UsedBy({ of: { meta, status } }: { readonly of: Volume }) {
  const where = [`status.disks.volume=${meta.name}`]
  const { value } = useQuery(listVirtualMachines, { where }, { on: ['vm'] })
  const vms = value?.virtualMachines ?? []
  const nodes = (status.attachments ?? []).map(({ node }) => node)
  if (vms.length === 0) {
    return <>{nodes.length > 0 ? `attached to ${nodes.join(', ')}` : 'nobody'}</>
  }

  return (
    <>
      {vms.map((vm) => (
        <div key={vm.meta.name}>
          <a href={routeHref('machines', vm.meta.name)}>{vm.meta.name}</a>
          {vm.status.node && ` on ${vm.status.node}`}
        </div>
      ))}
    </>
  )
}

const DISKS: Readonly<Record<string, StatusLabel>> = {
  UpToDate: ['ok', 'Up to date'],
  Diskless: ['ok', 'Diskless'],
  Inconsistent: ['work', 'Resyncing'],
  Outdated: ['warn', 'Outdated'],
  Failed: ['bad', 'Failed'],
}

const PHASES: Readonly<Record<Replica['phase'], StatusLabel>> = {
  Pending: ['work', 'Being created'],
  Ready: ['ok', 'Ready'],
  Failed: ['bad', 'Failed'],
  Unknown: ['off', 'Not known'],
  Deleting: ['work', 'Being removed'],
}

function replicaStatusLabel(volume: Volume, replica: Replica): StatusLabel {
  const { phase, replication } = replica
  const disk = replication?.disk ?? ''
  if (isRetired(volume, replica)) return ['hold', 'Retired']
  if (phase !== 'Ready' || !disk) return PHASES[phase]

  const isCutOff = isDiskful(replica) && unreachedSoleCopy(volume.status.soleCopies ?? [], replica)
  return isCutOff ? ['warn', 'May lack writes'] : (DISKS[disk] ?? ['warn', humanizeName(disk)])
}

function ReplicaState({ of: replica, volume }: { readonly of: Replica; readonly volume: Volume }) {
  const [tone, word] = replicaStatusLabel(volume, replica)
  return (
    <span title={replica.message}>
      <State tone={tone}>{word}</State>
    </span>
  )
}

const SNAPSHOT_PHASES: Readonly<Record<Snapshot['status']['phase'], StatusLabel>> = {
  Pending: ['work', 'Being taken'],
  Ready: ['ok', 'Ready'],
  Failed: ['bad', 'Failed'],
  Deleting: ['work', 'Being deleted'],
}

function Snapshots({ of: volume }: { readonly of: string }) {
  const question = { volume, orderBy: '-meta.createdAt', pageSize: 50 }
  const snapshots = useQuery(listSnapshots, question, { on: ['snapshot'] }).value?.snapshots ?? []
  if (snapshots.length === 0) return null
  return (
    <Section title="Snapshots" note={snapshots.length}>
      <ul class="snapshots">
        {snapshots.map((snapshot) => {
          const [tone, word] = SNAPSHOT_PHASES[snapshot.status.phase]
          return (
            <li key={snapshot.meta.name}>
              <b>{snapshot.meta.name}</b>
              <State tone={tone}>{word}</State>
              <span class="faint">{formatDateTime(snapshot.meta.createdAt)}</span>
              <ActionButtons actions={SNAPSHOT_ACTIONS} rows={[snapshot]} noun="snapshot" small />
            </li>
          )
        })}
      </ul>
    </Section>
  )
}

/** They outlive a VM that is deleted without its volumes, and then have no other page. */
function VmSnapshots({ of: volume }: { readonly of: string }): JSX.Element | null {
  const question = { where: [`status.disks.volume=${volume}`], orderBy: '-meta.createdAt' }
  const { vmSnapshots = [] } =
    useQuery(listVmSnapshots, question, { on: ['vmSnapshot'] }).value ?? {}
  if (vmSnapshots.length === 0) return null

  return (
    <Section title="VM snapshots" note={vmSnapshots.length}>
      <ul class="snapshots">
        {vmSnapshots.map((snapshot) => (
          <li key={snapshot.meta.name}>
            <b>{snapshot.meta.name}</b>
            <span>of {snapshot.spec.virtualMachine}</span>
            <span class="faint">{formatDateTime(snapshot.meta.createdAt)}</span>
            <ActionButtons actions={VM_SNAPSHOT_ACTIONS} rows={[snapshot]} noun="snapshot" small />
          </li>
        ))}
      </ul>
    </Section>
  )
}
