/** Lets orders and responses wait for the keepers, in order and for a bounded time. */
import type { Clock, Timer } from '@keelson/shared/runtime'
import type { KeeperStream } from './keeper-stream.ts'

/** What waits depend on. */
export interface WaitOptions {
  readonly clock: Clock
  readonly patienceMs: number
  /** Those of the connected keepers. */
  streams(): readonly KeeperStream[]
  keeperCount(): number
}

/** The queue of what is held back. */
export interface Waits {
  /** Calls back once a revision is archived as far as it can be, and after all earlier ones. */
  add(revision: number, proceed: () => void): void
  /** To be called when a keeper has progressed, failed or left. */
  review(): void
}

interface Wait {
  readonly revision: number
  readonly deadline: number
  readonly proceed: () => void
}

/** Creates an empty queue. */
export function createWaits({ clock, keeperCount, patienceMs, streams }: WaitOptions): Waits {
  const waits: Wait[] = []
  let timer: Timer | undefined

  const lacking = (revision: number): KeeperStream[] =>
    streams().filter(({ syncedRevision }) => syncedRevision < revision)

  /** The archive decides nothing, so fewer than a majority must do if no more can follow. */
  function isArchived(revision: number): boolean {
    const behind = lacking(revision)
    const holderCount = streams().length - behind.length
    return holderCount > keeperCount() / 2 || !behind.some((stream) => stream.isKeepingUp())
  }

  function review(): void {
    while (waits[0] && isArchived(waits[0].revision)) waits.shift()!.proceed()

    if (waits[0]) {
      timer ??= clock.after(waits[0].deadline - clock.now(), expire)
    } else {
      timer?.cancel()
      timer = undefined
    }
  }

  function expire(): void {
    timer = undefined

    const [oldest] = waits
    if (oldest && oldest.deadline <= clock.now()) {
      for (const stream of lacking(oldest.revision)) stream.markSlow()
    }

    review()
  }

  return {
    add(revision, proceed) {
      waits.push({ revision, deadline: clock.now() + patienceMs, proceed })
      review()
    },
    review,
  }
}
