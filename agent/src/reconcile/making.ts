/**
 * Runs makers: looks, plans and carries out until nothing is left to do for anything that is
 * wanted, again whenever something may have changed, and again later for what failed.
 */
import { isCode } from '@keelson/shared/errors'
import type { Logger } from '@keelson/shared/logging'
import { type DesiredItem, type ObservedItem, sameData } from '@keelson/shared/model'
import {
  backoffMs,
  type Clock,
  type Rng,
  startReconcileLoop,
  type Timer,
} from '@keelson/shared/runtime'
import { describeError, RETRY } from './failures.ts'
import type { CreateMaker, Fate, MakerHost, SeenItem } from './maker.ts'
import type { Standing } from './volume-access.ts'

/** Makes the things of some kinds. */
export interface Making {
  /** Makes what is Present, removes what is Absent; what is not named is left alone. */
  offer(wanted: readonly DesiredItem[]): void
  /** How each thing of the last offer fares that was looked at. */
  observed(): readonly ObservedItem[]
  /** Kinds that can be made on this host at this moment. */
  kinds(): readonly string[]
  /** Volumes may stand otherwise. */
  notice?(): void
  /**
   * Has those who use these volumes write what they have, and no more until the function that it
   * returns is called, or some seconds have passed. Never raises: who cannot be asked goes on.
   */
  quiesce?(volumes: readonly string[]): Promise<() => void>
  /** Aborts what is under way. What is there stays. */
  stop(): Promise<void>
}

/** What making needs. */
export interface MakingOptions {
  readonly clock: Clock
  readonly rng: Rng
  readonly log: Pick<Logger, 'debug' | 'info' | 'warn'>
  /** Something fares differently. */
  readonly onChange: () => void
  /** Absent where there is no cluster around: nothing is against anything then. */
  readonly cluster?: Surroundings
}

/** What a host knows of the cluster around it at this moment. */
export interface Surroundings {
  /** Whether a coordinator is there, and the last offer is what it says. */
  isHeard(): boolean
  /** The volumes of this host, by name. */
  standings(): ReadonlyMap<string, Standing>
  /** One of these volumes whose writes do not reach that host at this very moment, if any. */
  findApart(volumes: readonly string[], node: string): Promise<string | undefined>
}

/** Starts to make things of some kinds. */
export type StartMaking = (options: MakingOptions) => Making

/** What a room of its own may use on a real host. */
export interface RoomHost extends MakerHost {
  /** Name of this host. */
  readonly node: string
  /** Everything the agent keeps. */
  readonly dataDirectory: string
  /** Sockets and pid files of the daemons that carry its networks. */
  readonly networksDirectory: string
  /** Sockets of its machines' consoles. */
  readonly machinesDirectory: string
  /** Where the devices of its volumes are, by their names. */
  readonly deviceDirectory: string
  /** Where virsh finds libvirt. */
  readonly libvirtUri: string
  /** A piece of the file that the coordinator has of an image, with the size of all of it. */
  readonly readUpload: (
    sha256: string,
    offsetBytes: number,
    signal: AbortSignal,
  ) => Promise<{ readonly data: Uint8Array; readonly sizeBytes: number }>
}

/** Kinds that belong together and are made as a whole, as the room `makers` registers them. */
export interface HostRoom {
  readonly start: (host: RoomHost) => StartMaking
  /** For a host of this name that does not exist. */
  readonly simulate: (host: { readonly node: string }) => StartMaking
}

/** A thing that is wanted. */
interface Item {
  readonly wanted: DesiredItem
  /** Undefined until the host was looked at: an agent that starts takes nothing back. */
  fate: Fate | undefined
  failures: number
  failedAt: number
  /** Left alone until then. */
  waitsUntil: number
  last: { readonly step: unknown; readonly at: number } | undefined
}

/** Steps that one thing may need in one go. */
const MOST_STEPS = 20
/** A step that is needed again sooner than this was undone by somebody: no tight loop. */
const REPEAT_MS = 5_000
/** Longest time between two looks. */
const PERIOD_MS = 15_000

/** Starts everything that makes things on a host, as one. */
export function startMaking(
  starts: readonly StartMaking[],
  options: MakingOptions,
): Required<Making> {
  const parts = starts.map((start) => start(options))
  return {
    offer(wanted) {
      for (const { offer } of parts) offer(wanted)
    },
    observed: () => parts.flatMap(({ observed }) => observed()),
    kinds: () => parts.flatMap(({ kinds }) => kinds()),
    notice() {
      for (const { notice } of parts) notice?.()
    },
    async quiesce(volumes) {
      const releases = await Promise.all(parts.map(({ quiesce }) => quiesce?.(volumes)))
      return () => {
        for (const release of releases) release?.()
      }
    },
    async stop() {
      await Promise.all(parts.map(({ stop }) => stop()))
    },
  }
}

/** Makes the things of one kind, one after the other. */
export function oneByOne(create: CreateMaker): StartMaking {
  return (options) => startKind(create, options)
}

function startKind(create: CreateMaker, { clock, log, onChange, rng }: MakingOptions): Making {
  const items = new Map<string, Item>()
  const maker = create(() => {
    // Whoever gets out of the way of something is not to wait for it.
    for (const item of items.values())
      if (item.failures > 0)
        item.waitsUntil = Math.min(item.waitsUntil, item.failedAt + RETRY.initialMs)
    loop.trigger()
  })
  let retry: Timer | undefined

  function tell(item: Item, fate: Partial<Fate>): void {
    const next = { phase: 'Pending' as const, message: '', status: {}, ...item.fate, ...fate }
    if (sameData(item.fate, next)) return
    item.fate = next
    onChange()
  }

  const isCurrent = (item: Item) => items.get(item.wanted.uid) === item

  /** Takes the steps that a thing needs. */
  async function bring(item: Item, signal: AbortSignal): Promise<void> {
    const { wanted } = item
    const call = { signal, onProgress: (message: string) => tell(item, { message }) }
    for (let steps = 0; steps < MOST_STEPS && isCurrent(item); steps++) {
      const seen = (await maker.observe(signal)).get(wanted.uid)
      const step = maker.plan(wanted, seen)
      if (step === undefined) {
        item.failures = 0
        tell(item, fateOf(wanted, seen))
        return
      }
      const { last } = item
      if (last && clock.now() - last.at < REPEAT_MS && sameData(last.step, step)) {
        item.waitsUntil = last.at + REPEAT_MS
        tell(item, {
          phase: 'Pending',
          message: 'the change was reverted right after it was applied',
        })
        return
      }
      await maker.perform(step, call)
      item.last = { step, at: clock.now() }
      log.info({ kind: maker.kind, item: wanted.uid, step }, 'step done')
    }
  }

  function fail(item: Item, error: unknown): void {
    item.failures++
    item.failedAt = clock.now()
    item.waitsUntil = item.failedAt + backoffMs(item.failures, RETRY, rng)
    const message = describeError(error)
    const isNews = item.fate?.message !== message
    // What cannot be looked at for a moment is there all the same.
    tell(item, { message, ...(!isCode(error, 'UNAVAILABLE') && { phase: 'Failed' }) })
    const fields = { kind: maker.kind, item: item.wanted.uid, err: error }
    log[isNews ? 'warn' : 'debug'](fields, 'step failed')
  }

  async function pass(signal: AbortSignal): Promise<void> {
    for (const item of items.values()) {
      if (signal.aborted) return
      if (item.waitsUntil > clock.now()) continue
      await bring(item, signal).catch((error) => {
        if (!signal.aborted && isCurrent(item)) fail(item, error)
      })
    }
    retry?.cancel()
    const waits = [...items.values()].map(({ waitsUntil }) => waitsUntil - clock.now())
    const soonest = Math.min(...waits.filter((ms) => ms > 0))
    if (!signal.aborted && soonest < PERIOD_MS) retry = clock.after(soonest, () => loop.trigger())
  }

  const loop = startReconcileLoop({ name: maker.kind, clock, rng, periodMs: PERIOD_MS, pass })

  return {
    offer(wanted) {
      const own = wanted.filter(({ kind }) => kind === maker.kind)
      const named = new Set(own.map(({ uid }) => uid))
      for (const uid of items.keys()) if (!named.has(uid)) items.delete(uid)
      const news = own.filter((item) => !sameData(items.get(item.uid)?.wanted, item))
      for (const item of news) items.set(item.uid, newItem(item, items.get(item.uid)?.fate))
      if (news.length > 0) loop.trigger()
    },
    observed: () =>
      [...items].flatMap(([uid, { fate }]): ObservedItem[] =>
        fate ? [{ kind: maker.kind, uid, ...fate }] : [],
      ),
    kinds: () => (maker.isAble() ? [maker.kind] : []),
    async stop() {
      retry?.cancel()
      await loop.stop()
      await maker.stop()
    },
  }
}

function newItem(wanted: DesiredItem, before: Fate | undefined): Item {
  const fate = before && ({ ...before, phase: 'Pending', message: '' } as const)
  return { wanted, fate, failures: 0, failedAt: 0, waitsUntil: 0, last: undefined }
}

/** How a thing fares when no step is left. */
export function fateOf({ intent }: DesiredItem, seen: SeenItem | undefined): Fate {
  if (intent === 'Absent') return { phase: 'Absent', message: '', status: {} }
  return { phase: 'Ready', message: '', ...seen?.trouble, status: seen?.status ?? {} }
}
