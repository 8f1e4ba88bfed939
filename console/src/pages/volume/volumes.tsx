/** The definition of the volume list. */
import { isDiskful, type Resync, type Volume } from '@keelson/shared/model'
import { type ListVolumesResponse, listVirtualMachines, listVolumes } from '@keelson/shared/web'
import { useMemo } from 'preact/hooks'
import { CREATE_VOLUME, VOLUME_ACTIONS } from '../../actions/index.ts'
import { Bar } from '../../components/index.ts'
import { useQuery, useResyncs } from '../../data/index.ts'
import { bytes, count, percent } from '../../format.ts'
import type { ListDefinition } from '../resource-list/index.ts'
import { VolumeDetail } from './detail.tsx'
import { readyCopies, VolumeState, writtenBytes } from './state.tsx'

/** What volumes do not say themselves, by their names. */
interface Notes {
  readonly machines: ReadonlyMap<string, string>
  readonly resyncs: ReadonlyMap<string, Resync>
}

/** The list of volumes. */
export const VOLUMES: ListDefinition<Volume, ListVolumesResponse, Notes> = {
  page: 'volumes',
  title: 'Volumes',
  noun: 'volume',
  command: 'volume',
  source: { method: listVolumes, rowsOf: ({ volumes }) => volumes, on: ['volume'] },
  grammar: {
    is: {
      unavailable: { title: 'Unavailable', where: 'status.phase=Failed' },
      short: { title: 'Degraded', where: 'status.phase=Degraded' },
      moving: { title: 'Moving', where: 'status.move.toNode!=' },
      single: { title: 'Single replica', where: 'spec.replicas=1' },
      attached: { title: 'In use', where: 'status.attachments.node!=' },
    },
    fields: {
      tenant: 'meta.tenant',
      node: 'status.replicas.node',
      class: 'spec.storageClass',
      pool: 'status.replicas.pool',
    },
  },
  placeholder: 'Filter: name, is:short, tenant:shop, node:n1, label:env=prod',
  orderBy: '-status.phase',
  columns: [
    {
      title: 'State',
      width: '128px',
      by: '-status.phase',
      cell: (volume, { resyncs }) => (
        <VolumeState of={volume} resync={resyncs.get(volume.meta.name)} />
      ),
    },
    {
      title: 'Name',
      width: 'minmax(150px, 1.4fr)',
      kind: 'strong',
      by: 'meta.name',
      cell: ({ meta }) => <span title={meta.name}>{meta.name}</span>,
    },
    {
      title: 'Tenant',
      width: 'minmax(84px, .4fr)',
      by: 'meta.tenant',
      cell: ({ meta }) => meta.tenant ?? <span class="faint">administrator</span>,
    },
    {
      title: 'Size',
      width: '74px',
      kind: 'num',
      by: '-spec.sizeBytes',
      cell: ({ spec }) => (
        <span title={`${count(spec.sizeBytes)} bytes`}>{bytes(spec.sizeBytes)}</span>
      ),
    },
    { title: 'Written', width: '72px', cell: (volume) => <Written of={volume} /> },
    {
      title: 'Replicas',
      width: '58px',
      cell: (volume, { resyncs }) => <Copies of={volume} isMore={resyncs.has(volume.meta.name)} />,
    },
    {
      title: 'Nodes',
      width: 'minmax(190px, 1fr)',
      kind: 'dim',
      cell: ({ status }) => {
        const nodes = status.replicas.filter(isDiskful).map(({ node }) => node)
        return <span title={nodes.join(', ')}>{nodes.join('  ')}</span>
      },
    },
    {
      title: 'Used by',
      width: 'minmax(120px, .8fr)',
      cell: ({ meta, status }, { machines }) =>
        machines.get(meta.name) ?? status.attachments?.[0]?.node ?? <span class="faint">–</span>,
    },
  ],
  hasInternal: true,
  narrowCount: 6,
  useNotes,
  actions: VOLUME_ACTIONS,
  create: CREATE_VOLUME,
  sumOf: (volumes) => bytes(volumes.reduce((sum, { spec }) => sum + spec.sizeBytes, 0)),
  detail: VolumeDetail,
  picked: new Map(),
}

function useNotes(known: readonly Volume[]): Notes {
  const where = [`status.disks.volume=${known.map(({ meta }) => meta.name).join('|')}`]
  const question = { where, pageSize: 1000 }
  const dependence = { on: ['vm'], keepsShown: true, isLater: true } as const
  const users = useQuery(listVirtualMachines, question, dependence).value
  const copies = useResyncs().value
  return useMemo(
    () => ({
      machines: new Map(
        users?.virtualMachines.flatMap(({ meta, status }) =>
          status.disks.map(({ volume }) => [volume, meta.name] as const),
        ),
      ),
      resyncs: new Map(copies?.resyncs.map((resync) => [resync.volume, resync])),
    }),
    [users, copies],
  )
}

function Written({ of: volume }: { readonly of: Volume }) {
  const written = writtenBytes(volume)
  if (written === undefined) return <span class="faint">–</span>

  const share = written / volume.spec.sizeBytes
  return (
    <span title={`${bytes(written)} of ${bytes(volume.spec.sizeBytes)}`}>
      <Bar parts={[[share, 'soft']]} label={percent(share)} />
    </span>
  )
}

/** One mark for each copy that is wanted: full, missing, or being made. */
function Copies({ isMore, of: volume }: { readonly of: Volume; readonly isMore: boolean }) {
  const ready = readyCopies(volume).length
  const wanted = volume.spec.replicas
  return (
    <span class="pips" title={`${ready} of ${wanted}`}>
      <span class="unseen">{`${ready} of ${wanted}`}</span>
      {Array.from({ length: wanted }, (_, index) => (
        <i key={index} class={index < ready ? '' : 'miss'} />
      ))}
      {isMore && <i class="new" />}
    </span>
  )
}
