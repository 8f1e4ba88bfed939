/** A node's pools, VMs and replicas, with the locations of their peer replicas. */
import {
  isDiskful,
  type Replica,
  type StoragePool,
  type VirtualMachine,
  type Volume,
} from '@keelson/shared/model'
import { listStoragePools, listVirtualMachines, listVolumes } from '@keelson/shared/web'
import { Bar, CopyCommand, QueryView, Section, State, Table } from '../../components/index.ts'
import { useQuery } from '../../data/index.ts'
import { bytes, count, percent } from '../../format.ts'
import { routeHref } from '../../route.ts'

const PAGE = 500

export const usePools = (node: string) =>
  useQuery(listStoragePools, { node: node }, { on: ['pool', 'volume'] })

export function Pools({ host }: { readonly host: string }) {
  const answer = usePools(host)
  const pools = answer.value?.storagePools ?? []
  const [only] = pools
  return (
    <Section
      title={pools.length > 1 ? 'Pools' : 'Pool'}
      note={pools.length === 1 && only?.meta.name}
    >
      <QueryView of={answer}>
        {() =>
          pools.length === 0 ? (
            <>
              <p class="dim">This node has no storage pools.</p>
              <p class="after">
                <CopyCommand command={`keelson pool create --help`} look="small" />
              </p>
            </>
          ) : (
            pools.map((pool) => <Pool key={pool.meta.name} of={pool} hasName={pools.length > 1} />)
          )
        }
      </QueryView>
    </Section>
  )
}

/** Part of a pool from where on it is a worry. */
const MOST = { written: 0.8, promised: 0.95 }

function Pool({ hasName, of: pool }: { readonly of: StoragePool; readonly hasName: boolean }) {
  const { meta, spec, status } = pool
  const { freeBytes, promisedBytes, totalBytes } = status
  const isThin = spec.kind.endsWith('THIN')
  const promisable = isThin ? (totalBytes * (spec.overcommitPercent || 100)) / 100 : totalBytes
  const failedConditions = status.conditions.filter((one) => one.status === 'False')
  return (
    <div class="pool">
      {hasName && <h3>{meta.name}</h3>}
      <Measure term="Written" value={totalBytes - freeBytes} of={totalBytes} most={MOST.written} />
      <Measure
        term="Provisioned"
        value={promisedBytes}
        of={promisable}
        most={MOST.promised}
        isSoft
      />
      {failedConditions.map(({ message, type }) => (
        <p key={type}>
          <State tone="warn">{message}</State>
        </p>
      ))}
      {status.nodeOffline && (
        <p>
          <State tone="warn">Offline; this is the node's last report</State>
        </p>
      )}
      {status.closed && (
        <p title={status.closed}>
          <State tone="hold">Closed to new volumes</State>
        </p>
      )}
    </div>
  )
}

function Measure({
  isSoft = false,
  most,
  of,
  term,
  value,
}: {
  readonly term: string
  readonly value: number
  readonly of: number
  readonly most: number
  readonly isSoft?: boolean
}) {
  const part = of > 0 ? value / of : 0
  const colour = part > most ? 'warn' : isSoft ? 'soft' : ''
  return (
    <div class="measure" title={`${count(value)} of ${count(Math.floor(of))} bytes`}>
      <span>{term}</span>
      <b>{bytes(value)}</b>
      <span class="dim">of {bytes(of)}</span>
      <Bar parts={[[part, colour]]} label={percent(part)} />
    </div>
  )
}

export function Vms({ host }: { readonly host: string }) {
  const answer = useQuery(listVirtualMachines, { node: host, pageSize: PAGE }, { on: ['vm'] })
  const vms = answer.value?.virtualMachines ?? []
  return (
    <Section title="VMs" note={answer.value && howMany(answer.value.nextPageToken, vms)}>
      <QueryView of={answer}>
        {() =>
          vms.length === 0 ? (
            <p class="dim">No VMs run on this node.</p>
          ) : (
            <Scroll label="VMs">
              <Table
                caption="VMs"
                columns={[
                  [
                    'Name',
                    ({ meta }) => <a href={routeHref('machines', meta.name)}>{meta.name}</a>,
                    'clip',
                  ],
                  ['Tenant', ({ meta }) => meta.tenant ?? <span class="faint">administrator</span>],
                  ['vCPUs', ({ spec }) => spec.compute.vcpus, 'num'],
                  ['Memory', ({ spec }) => bytes(spec.compute.memoryBytes), 'num'],
                  ['Data', dataOf],
                ]}
                rows={vms}
              />
            </Scroll>
          )
        }
      </QueryView>
    </Section>
  )
}

function dataOf({ status: { disks } }: VirtualMachine): string {
  const volumes = disks.filter(({ volume }) => volume !== '')
  if (volumes.length === 0) return '–'

  const here = volumes.filter(({ local }) => local).length
  return here === volumes.length ? 'here' : here === 0 ? 'remote' : 'partly here'
}

export function NodeReplicas({ host }: { readonly host: string }) {
  const request = { node: host, pageSize: PAGE, hideInternal: true }
  const answer = useQuery(listVolumes, request, { on: ['volume'] })
  const rows = (answer.value?.volumes ?? []).flatMap((volume) => {
    const replica = volume.status.replicas.find(({ node }) => node === host)
    return replica ? [{ volume, replica }] : []
  })

  return (
    <Section
      title="Replicas on this node"
      note={answer.value && howMany(answer.value.nextPageToken, rows)}
    >
      <QueryView of={answer}>
        {() =>
          rows.length === 0 ? (
            <p class="dim">This node holds no replicas.</p>
          ) : (
            <Scroll label="Replicas on this node">
              <Table
                caption="Replicas"
                columns={[
                  [
                    'Volume',
                    ({ volume: { meta } }) => (
                      <a href={routeHref('volumes', meta.name)}>{meta.name}</a>
                    ),
                    'clip',
                  ],
                  ['Written', ({ replica }) => writtenOf(replica), 'num'],
                  ['Peers', ({ volume }) => <Others of={volume} than={host} />],
                ]}
                rows={rows}
              />
            </Scroll>
          )
        }
      </QueryView>
    </Section>
  )
}

const howMany = (next: string, rows: readonly unknown[]) =>
  `${next === '' ? '' : 'the first '}${count(rows.length)}`

function writtenOf({ allocatedBytes, role }: Replica) {
  if (role !== 'Diskful') return 'diskless'
  return <span title={`${count(allocatedBytes)} bytes`}>{bytes(allocatedBytes)}</span>
}

function Others({ of: { status }, than: node }: { readonly of: Volume; readonly than: string }) {
  const others = status.replicas.filter((one) => isDiskful(one) && one.node !== node)
  if (others.length === 0) return <State tone="warn">no other replica</State>

  const names = others.map(({ node }) => node)
  return (
    <span class="dim" title={names.join(', ')}>
      {names.map((name) => shortened(name, node)).join(', ')}
    </span>
  )
}

/** "sim-a-04" beside "sim-b-08" is "a-04". */
function shortened(name: string, beside: string): string {
  const [first = '', ...rest] = name.split('-')
  return rest.length > 1 && beside.startsWith(`${first}-`) ? rest.join('-') : name
}

function Scroll({ children, label }: { readonly label: string; readonly children: preact.VNode }) {
  return (
    // Keys scroll it.
    // biome-ignore lint/a11y/noNoninteractiveTabindex: see above
    // biome-ignore lint/a11y/useSemanticElements: a section stands around it
    <div class="scroll" tabIndex={0} role="region" aria-label={label}>
      {children}
    </div>
  )
}
