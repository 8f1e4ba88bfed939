/** What the cluster around a host says to each of its machines, and in which order they start. */
import type { Clock } from '@keelson/shared/runtime'
import type { Consent, Fate, Standing, Surroundings } from '../reconcile/index.ts'
import type { Right } from './plan-context.ts'
import { type MachineSpec, volumesOf } from './spec.ts'
import type { MachineStatus, Wish } from './status.ts'

/** A machine as far as it matters here. */
export interface Claimant {
  readonly wish: Wish
  readonly fate: Fate | undefined
}

/** The rights of the machines of a host. */
export interface Rights {
  /** Reads anew how volumes stand; returns the machines for which that differs, by uid. */
  refresh(): readonly string[]
  of(uid: string): Right | undefined
}

interface Known extends Pick<Right, 'consent' | 'refusedSince' | 'volume'> {
  readonly volumes: readonly string[]
  /** Differs when one of them stands otherwise. */
  readonly sight: string
}

/** So long after the start of the agent, machines wait for those of a higher priority. */
const ORDER_MS = 120_000
const WORST_FIRST: readonly Consent[] = ['Refused', 'Unknown']

/** Rights of `machines`, which are by uid. */
export function createRights(
  machines: ReadonlyMap<string, Claimant>,
  cluster: Surroundings | undefined,
  clock: Clock,
): Rights {
  const known = new Map<string, Known>()
  const orderEndsAt = clock.now() + ORDER_MS

  function read(uid: string, wish: Wish, all: ReadonlyMap<string, Standing>): Known {
    const before = known.get(uid)
    const spec = specOf(wish)
    // One that is to go still has them.
    const volumes = spec ? volumesOf(spec) : (before?.volumes ?? [])
    const saying = (consent: Consent) => volumes.find((name) => all.get(name)?.consent === consent)
    const consent = WORST_FIRST.find(saying) ?? 'Given'
    return {
      consent,
      volume: saying(consent) ?? '',
      volumes,
      refusedSince: consent === 'Refused' ? (before?.refusedSince ?? clock.now()) : undefined,
      sight: JSON.stringify(volumes.map((name) => all.get(name))),
    }
  }

  function firstBefore({ priority = 0 }: MachineSpec): string | undefined {
    if (clock.now() >= orderEndsAt) return undefined
    for (const { fate, wish } of machines.values()) {
      const other = specOf(wish)
      const isOnItsWay = !fate || (fate.status as MachineStatus).state === 'Starting'
      if (other?.isRunning && (other.priority ?? 0) > priority && isOnItsWay) return other.name
    }
    return undefined
  }

  return {
    refresh() {
      for (const uid of known.keys()) if (!machines.has(uid)) known.delete(uid)
      if (machines.size === 0) return []
      const all = cluster?.standings() ?? new Map()
      return [...machines].flatMap(([uid, { wish }]) => {
        const next = read(uid, wish, all)
        const isNews = next.sight !== known.get(uid)?.sight
        known.set(uid, next)
        return isNews ? uid : []
      })
    },
    of(uid) {
      const own = known.get(uid)
      const spec = specOf(machines.get(uid)?.wish)
      return (
        own && { ...own, isHeard: cluster?.isHeard() ?? true, after: spec && firstBefore(spec) }
      )
    },
  }
}

/** What a machine should be; undefined if it is to go, or that cannot be read. */
export function specOf(wish: Wish | undefined): MachineSpec | undefined {
  return wish?.refusal === undefined ? wish?.spec : undefined
}
