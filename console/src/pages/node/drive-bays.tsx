/** A diagram of a node's drive bays that identifies each disk and whether it is safe to pull. */
import { byName, type Disk, type StoragePool } from '@keelson/shared/model'
import { callApi, listDisks, locateDisk } from '@keelson/shared/web'
import type { ComponentChildren, JSX } from 'preact'
import { ActionButtons } from '../../actions/index.ts'
import {
  Action,
  Bar,
  Facts,
  Glyph,
  QueryView,
  Section,
  State,
  toast,
  usePageKeys,
} from '../../components/index.ts'
import { useIdentity, useQuery, whyForbidden } from '../../data/index.ts'
import { bytes, count, countWithNoun, duration } from '../../format.ts'
import { setQuery } from '../../route.ts'
import type { StatusLabel } from '../../status-labels.ts'
import { DRAIN_DISK, diskRow, WIPE_DISK } from './disk-actions.ts'
import { ReplacementGuide, useReplacement } from './replacement.tsx'
import type { Replacement } from './replacement-progress.ts'
import { usePools } from './workloads.tsx'

/** More disks have only their numbers. */
const MOST_ROOMY = 12
const WORN_PERCENT = 80
const LIT_SECONDS = 600

export function DriveBays({
  chosen,
  host,
  isOnline,
}: {
  readonly host: string
  /** Kernel name of a disk; the one that is worst off if empty. */
  readonly chosen: string
  readonly isOnline: boolean
}) {
  const dependence = { on: ['inventory', 'pool', 'volume', 'diskTask'], everyMs: 30_000 }
  const answer = useQuery(listDisks, { node: host, pageSize: 1_000 }, dependence)
  const disks = (answer.value?.disks ?? []).toSorted(byBay)
  const pools = usePools(host).value?.storagePools
  const [replacement, setReplacement] = useReplacement(host)
  const disk =
    disks.find((one) => one.disk.kernelName === chosen) ??
    disks.find((one) => one.disk.uid === replacement?.disk.uid) ??
    disks.find((one) => toneOf(one)[0] === 'bad') ??
    disks.find((one) => one.disk.bay) ??
    disks[0]

  usePageKeys((key) => {
    const step = { j: 1, k: -1 }[key]
    if (!step || !disk) return

    const next = disks.at((disks.indexOf(disk) + step) % disks.length)
    setQuery({ disk: next?.disk.kernelName })
  })

  const sizeBytes = disks.reduce((sum, one) => sum + (one.disk.sizeBytes ?? 0), 0)
  return (
    <Section
      title="Drive bays"
      note={answer.value && `${countWithNoun(disks.length, 'disk')}, ${bytes(sizeBytes)}`}
      aside={disks.length > 0 && 'Bars: wear'}
    >
      <QueryView of={answer}>
        {() =>
          disk ? (
            <>
              <div class={`front ${disks.length > MOST_ROOMY ? 'dense' : ''}`}>
                {disks.map((one) => (
                  <Bay key={one.disk.uid} of={one} isChosen={one === disk} />
                ))}
              </div>
              <About of={disk} isOnline={isOnline}>
                {pools && (
                  <DiskActions
                    of={disk}
                    pools={pools}
                    onReplace={(next) =>
                      replacement
                        ? toast('Finish or abandon the current replacement first')
                        : setReplacement(next)
                    }
                  />
                )}
              </About>
            </>
          ) : (
            <p class="dim">The node has not reported its disks yet.</p>
          )
        }
      </QueryView>
      {replacement && answer.value && pools && (
        <ReplacementGuide
          of={replacement}
          disks={disks}
          pools={pools}
          onClose={() => setReplacement()}
        />
      )}
    </Section>
  )
}

/** Inside first, then as they are numbered. */
function byBay({ disk: a }: Disk, { disk: b }: Disk): number {
  if (!a.bay || !b.bay) return Number(a.bay !== undefined) - Number(b.bay !== undefined)
  return byName(a.bay.slot, b.bay.slot)
}

function toneOf({ health }: Disk): StatusLabel {
  switch (health?.verdict) {
    case 'FAILED':
      return ['bad', 'Failed']
    case 'FAILING':
      return ['bad', 'Failing']
    case 'WARN':
      return ['warn', 'Needs attention']
    case 'OK':
      return ['ok', 'Healthy']
    default:
      return ['off', 'No health data']
  }
}

const placeOf = ({ disk: { bay } }: Disk) => (bay ? `bay ${bay.slot}` : 'inside')

function Bay({ isChosen, of: one }: { readonly of: Disk; readonly isChosen: boolean }) {
  const { disk, locateUntil, reading } = one
  const [tone, word] = toneOf(one)
  const { temperatureCelsius, wearUsedPercent: wear } = reading ?? {}
  const size = disk.sizeBytes === undefined ? '–' : bytes(disk.sizeBytes)
  const kind = [tone === 'bad' && 'bad', tone === 'warn' && 'warn', !disk.bay && 'inner']
  return (
    <button
      type="button"
      class={`bay ${kind.filter(Boolean).join(' ')}`}
      aria-pressed={isChosen}
      title={`${placeOf(one)}: ${disk.kernelName}, ${size}, ${word}`}
      onClick={() => setQuery({ disk: disk.kernelName })}
    >
      <span class="slot">
        <span>{placeOf(one)}</span>
        {locateUntil === undefined ? (
          <Glyph tone={tone} label={word} />
        ) : (
          <i class="led" role="img" aria-label="Locate LED is on" />
        )}
      </span>
      <span class="strong">{size}</span>
      <Bar
        parts={[[(wear ?? 0) / 100, (wear ?? 0) > WORN_PERCENT ? 'warn' : '']]}
        label={wear === undefined ? 'wear not known' : `${wear} % worn`}
      />
      <span class="dim">{temperatureCelsius === undefined ? '–' : `${temperatureCelsius} °C`}</span>
    </button>
  )
}

/** Which one it is, and whether it can be pulled. */
function About({
  children,
  isOnline,
  of: one,
}: {
  readonly of: Disk
  readonly isOnline: boolean
  readonly children: ComponentChildren
}) {
  const { disk, locateUntil, node } = one
  const name = `${node}/${disk.kernelName}`
  const isLit = locateUntil !== undefined
  const why =
    whyForbidden(useIdentity().value, 'LocateDisk') ??
    (!isOnline
      ? 'The node is unreachable'
      : disk.bay?.locatable === false
        ? 'This bay has no locate LED'
        : undefined)

  return (
    <div class="disk">
      <Facts
        of={[
          ['Disk', [disk.kernelName, disk.vendor, disk.model].filter(Boolean).join(', ')],
          ['Serial', <span class="mono">{disk.serial ?? '–'}</span>],
        ]}
      />
      <Facts
        of={[
          ['Health', <Health of={one} />],
          ['Safe to pull', isOnline ? <Pull of={one} /> : 'Unknown while the node is unreachable'],
        ]}
      />
      <span class="acts">
        <Action
          run={async () => {
            const periodSeconds = isLit ? 0 : LIT_SECONDS
            await callApi(locateDisk, { node, disk: disk.kernelName, periodSeconds })
            return isLit
              ? `Turning off the locate LED of ${name}`
              : `The LED of ${name} is lit for ${duration(LIT_SECONDS * 1_000)}`
          }}
          why={why}
        >
          {isLit ? 'LED off' : 'Locate disk'}
        </Action>
        {children}
      </span>
    </div>
  )
}

interface DiskActionsProps {
  readonly of: Disk
  readonly pools: readonly StoragePool[]
  readonly onReplace: (replacement: Replacement) => void
}

function DiskActions({ of: one, onReplace, pools }: DiskActionsProps): JSX.Element | null {
  const { disk } = one
  const pool = pools.find(({ meta }) => meta.name === one.pool)

  // Only a pool that Keelson has built from disks can be recreated.
  if (pool?.spec.disks?.length) {
    return (
      <button type="button" class="button" onClick={() => onReplace({ disk, pool })}>
        Replace disk
      </button>
    )
  }

  if (!pool && (disk.usage === 'FREE' || disk.usage === 'OS')) return null
  return (
    <ActionButtons actions={[pool ? DRAIN_DISK : WIPE_DISK]} rows={[diskRow(one)]} noun="disk" />
  )
}

function Health({ of: one }: { readonly of: Disk }) {
  const { health, reading } = one
  const [tone, word] = toneOf(one)
  const reasons = health?.reasons.map(({ message }) => message).join(', ')
  if (tone === 'bad' || tone === 'warn') return <State tone={tone}>{reasons || word}</State>

  const { powerOnHours: hours, wearUsedPercent: wear } = reading ?? {}
  const facts = [
    wear !== undefined && `${wear} % worn`,
    hours !== undefined && `${age(hours)} in use`,
  ].filter(Boolean)
  if (facts.length === 0) return <>{reasons || 'Not known'}</>
  return <span title={hours === undefined ? '' : `${count(hours)} h`}>{facts.join(', ')}</span>
}

const YEAR_HOURS = 8_766

/** "7.1 years", "40 d". */
const age = (hours: number) =>
  hours > 2 * YEAR_HOURS ? `${(hours / YEAR_HOURS).toFixed(1)} years` : duration(hours * 3_600_000)

function Pull({ of: { disk, pullBlockers } }: { readonly of: Disk }) {
  const [first] = pullBlockers
  if (first === undefined) return <State tone="ok">Yes, the disk holds no data</State>

  const [reason] = first.split(';')
  return (
    <span title={pullBlockers.join('\n')}>
      <State tone="warn">
        {disk.usage === 'OS' ? 'No' : 'Not yet'}: {reason}
      </State>
    </span>
  )
}
